/**
 * Keeps V8 from optimizing startup code. With a thousand partitions, hundreds of functions run just often enough to be
 * optimized, which costs a fifth of the CPU time until the first record.
 */
import { setFlagsFromString } from 'node:v8';

const START_MS = 4_000;
const FLAGS = [
  { name: 'ticks-before-optimization', atStart: 40, usual: 3 },
  { name: 'max-bytecode-size-for-early-opt', atStart: 0, usual: 81 },
];

/** To be called once, when the program is loaded. */
export function optimizeLessAtStart(): void {
  // The V8 of Node 20. Later ones count calls instead, and have no such flags.
  if (!process.versions.v8.startsWith('11.3.')) return;
  const set = (phase: 'atStart' | 'usual'): void => {
    for (const flag of FLAGS) setFlagsFromString(`--${flag.name}=${flag[phase]}`);
  };
  set('atStart');
  setTimeout(() => set('usual'), START_MS).unref();
}
