/**
 * Most of a broker's garbage is record buffers outside V8's heap, which is small (about 20 MB) and stable. A 1 ms
 * scavenge frees short-lived buffers. The rest need a full mark, which V8 starts after buffers have grown by 64 MB.
 * That trigger is left in place, and bounds memory use.
 */
import { setFlagsFromString } from 'node:v8';

const GROWTH_PERCENT = 500;
const GROWTH_PERCENT_MIN = 100;

const FLAGS = [
  // Buffers count as heap growth, which would otherwise trigger a full mark for every 20 MB of traffic.
  `--heap-growing-percent=${GROWTH_PERCENT}`,
  // Buffers that another thread has freed still count against the 64 MB for a while.
  '--no-concurrent-array-buffer-sweeping',
  // Little survives a scavenge, and on a busy machine it would wait for helper threads to be scheduled.
  '--no-parallel-scavenge',
  // A lull shrinks the young generation to 1 MB. Until it has grown back, most buffers outlive two scavenges.
  '--semi-space-growth-factor=16',
];

/**
 * The collection in a lull would drop the hidden classes of requests, and with them the optimized code of the whole
 * record path. Only the V8 of Node 24 has this flag.
 */
const KEEP_CODE = '--no-memory-reducer-favors-memory';

/** To be called once, before there is load. */
export function tuneGarbageCollector(): void {
  for (const flag of FLAGS) setFlagsFromString(flag);
  if (process.versions.v8.startsWith('13.6.')) setFlagsFromString(KEEP_CODE);
}

/** Collects sooner in a broker that can afford only `share` of the usual memory. Call it after the other tuning. */
export function limitHeapGrowth(share: number): void {
  if (share >= 1) return;
  setFlagsFromString(`--heap-growing-percent=${Math.max(GROWTH_PERCENT_MIN, Math.round(GROWTH_PERCENT * share))}`);
}
