/** Words about jobs, on the server and in the browser. */
import type { StateWithList } from '../client/operations/jobs/job.ts';
import { counted } from './format.ts';

export const LIST_TITLES: Readonly<Record<StateWithList, string>> = {
  running: 'Running',
  retrying: 'Retrying',
  scheduled: 'Scheduled',
  dead: 'Dead',
};

/** Why a change has handled fewer dead jobs than its dialog counted. */
export function goneMeanwhile(jobs: number): string {
  return `${counted(jobs, 'job')} had meanwhile been retried, discarded or resent, or had expired`;
}
