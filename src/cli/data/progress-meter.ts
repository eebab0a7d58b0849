import type { Clock } from '../../std/environment.ts';
import { progress } from '../terminal.ts';

const QUIET_MS = 300;
const REDRAW_MS = 100;

export type ProgressMeter = (text: string, done?: number, total?: number) => void;

/** A progress line for frequent updates, with a percentage if the total is known. Quick work shows none. */
export function progressMeter(clock: Pick<Clock, 'monotonicMs'>): ProgressMeter {
  let dueMs = clock.monotonicMs() + QUIET_MS;
  return (text, done = 0, total = 0) => {
    if (clock.monotonicMs() < dueMs) return;
    dueMs = clock.monotonicMs() + REDRAW_MS;
    progress(total > 0 ? `${text} (${Math.floor((100 * done) / total)}%)` : text);
  };
}
