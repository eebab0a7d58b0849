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

/** Returns the flags that hold during the start. */
export function optimizeLessAtStart(): string[] {
  // The V8 of Node 20. Later ones count calls instead, and have no such flags.
  if (!process.versions.v8.startsWith('11.3.')) return [];
  setTimeout(() => setFlags('usual'), START_MS).unref();
  return setFlags('atStart');
}

function setFlags(phase: 'atStart' | 'usual'): string[] {
  const flags = FLAGS.map((flag) => `--${flag.name}=${flag[phase]}`);
  for (const flag of flags) setFlagsFromString(flag);
  return flags;
}
