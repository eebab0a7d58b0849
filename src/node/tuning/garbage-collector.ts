/**
 * How V8 collects garbage in a broker.
 *
 * A broker's garbage is nearly all record bytes: buffers outside of V8's heap, which is small (some 20 MB) and hardly
 * changes. Those that die young are freed by a scavenge, in a millisecond. The others take a mark of the whole heap,
 * which V8 starts when buffers have grown by 64 MB since the last one: that limit stays, and bounds the memory.
 */
import { setFlagsFromString } from 'node:v8';

const FLAGS = [
  // Buffers count as growth of the heap, which would otherwise be marked for every 20 MB that pass through.
  '--heap-growing-percent=500',
  // Buffers that another thread has freed still count against the 64 MB for a while.
  '--no-concurrent-array-buffer-sweeping',
  // Little survives a scavenge, and on a busy machine it would wait for threads that get no core.
  '--no-parallel-scavenge',
];

/** To be called once, before there is load. */
export function tuneGarbageCollector(): void {
  for (const flag of FLAGS) setFlagsFromString(flag);
}
