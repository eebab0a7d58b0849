/**
 * Frees record buffers early. V8 scavenges when its heap has filled, but buffers lie outside the heap. With large
 * batches, it would rather mark the whole heap for every 64 MB of them, which takes ten times as long.
 */
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

/**
 * A buffer that outlives two scavenges waits for a full mark, so this must cover the bytes in flight. It is the
 * `buffer.memory` of Java's producer.
 */
const SCAVENGE_BYTES = 32 * 2 ** 20;

type Collect = (options: { readonly type: 'minor' }) => void;

let bytesLeft = SCAVENGE_BYTES;
let collect: Collect | undefined;

/** Returns the flags that it has set. */
export function startScavenging(): string[] {
  const flag = '--expose-gc';
  setFlagsFromString(flag);
  collect = runInNewContext('globalThis.gc');
  return [flag];
}

/** Reports bytes that were read into new buffers. */
export function noteBuffered(bytes: number): void {
  bytesLeft -= bytes;
  if (bytesLeft > 0) return;
  bytesLeft = SCAVENGE_BYTES;
  collect?.({ type: 'minor' });
}
