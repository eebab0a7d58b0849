import { type Queue, queuesIn } from './queues.ts';
import type { ViewContext } from './view.ts';

/** The page searches by itself, so that a poll does not read the logs. */
export function findJobsView(context: ViewContext): { queues: Queue[] } {
  return { queues: queuesIn(context) };
}
