/**
 * Sets V8's flags in a process that the broker owns. They cannot be on the command line: one depends on the broker's
 * properties, and V8 would reject the bytecode that was cached without them.
 */
import { startScavenging } from './buffer-scavenger.ts';
import { tuneGarbageCollector } from './garbage-collector.ts';
import { whyUntuned } from './tuning-switch.ts';

export interface Tuning {
  readonly flags: readonly string[];
  readonly summary: string;
}

/** To be called once, before there is load. `memoryShare` is the part of the usual memory that the broker can afford. */
export function tuneRuntime(memoryShare: number): Tuning {
  const reason = whyUntuned();
  if (reason !== undefined) return { flags: [], summary: `The tuning of Node is off, because ${reason}` };
  return {
    flags: [...tuneGarbageCollector(memoryShare), ...startScavenging()],
    summary: 'The tuning of Node is on. FLOTILLA_NO_TUNING=1 turns it off',
  };
}
