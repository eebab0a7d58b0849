/**
 * Most of a broker's garbage is record buffers outside V8's heap, which is small (about 20 MB) and stable. A 1 ms
 * scavenge frees short-lived buffers. The rest need a full mark, which V8 starts after buffers have grown by 64 MB.
 * That trigger is left in place, and bounds memory use.
 */
import { setFlagsFromString } from 'node:v8';

/** Buffers count as heap growth, which would otherwise trigger a full mark for every 20 MB of traffic. */
const GROWTH_PERCENT = 500;
const GROWTH_PERCENT_MIN = 100;

/** Returns the flags. A broker that can afford only a share of the usual memory collects sooner. */
export function tuneGarbageCollector(memoryShare = 1): string[] {
  const flag = `--heap-growing-percent=${Math.max(GROWTH_PERCENT_MIN, Math.round(GROWTH_PERCENT * memoryShare))}`;
  setFlagsFromString(flag);
  return [flag];
}
