import { HOUR_MS } from '../format.ts';
import { POLL_MS, UNWATCHED_MS } from './poll.ts';
import { Series } from './series.ts';

/** The last hour of a value that every poll measures, including the slow polls while no page is open. */
export function hourSeries(): Series {
  return new Series(POLL_MS, HOUR_MS, UNWATCHED_MS / POLL_MS);
}
