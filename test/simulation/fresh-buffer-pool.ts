const POOL_BYTES = 8192;

/**
 * Node cuts small buffers out of pools, and caches count the pools that they keep alive. The size of a pool depends on
 * the version of Node, and how much of it is used depends on what the process did before. So every run of a seed begins
 * with a new pool of one size.
 */
export function freshBufferPool(): void {
  Buffer.poolSize = POOL_BYTES;
  // Only its identity tells a new pool: Node pads pools for alignment, so their offsets and lengths vary.
  const used = Buffer.allocUnsafe(1).buffer;
  while (Buffer.allocUnsafe(1).buffer === used);
}
