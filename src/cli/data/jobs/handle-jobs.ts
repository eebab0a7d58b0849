/** Runs `flotilla jobs retry` and `jobs discard`. */
import type { KafkaClient } from '../../../client/kafka-client.ts';
import { openJobGroup } from '../../../client/operations/jobs/ask-jobs.ts';
import { type Handled, handleDeadJobs } from '../../../client/operations/jobs/handle-dead-jobs.ts';
import type { DeadJobFilter } from '../../../client/operations/jobs/job-filter.ts';
import { counted } from '../../../std/counted.ts';
import type { ConnectionOptions } from '../../connection-options.ts';
import { print, printable, printProblem, progress } from '../../terminal.ts';
import { onInterrupt } from '../on-interrupt.ts';
import { filterOf } from './filter-options.ts';
import { type JobName, placeOf } from './job-names.ts';
import { jobJson, jobTable } from './job-table.ts';

export interface HandleOptions extends ConnectionOptions, DeadJobFilter {
  readonly all?: boolean;
  readonly execute?: boolean;
  readonly force?: boolean;
  readonly json: boolean;
}

interface Task {
  readonly verb: keyof typeof WORDS;
  readonly group: string;
  readonly names: readonly JobName[];
}

const WORDS = {
  retry: { how: 'retried', doing: 'Retrying', done: 'Retried' },
  discard: { how: 'discarded', doing: 'Discarding', done: 'Discarded' },
} as const;

export async function handleJobs(client: KafkaClient, task: Task, options: HandleOptions): Promise<void> {
  const { verb, group, names } = task;
  const { execute = false, force: isForced, json } = options;
  const { how, doing } = WORDS[verb];
  const jobGroup = await openJobGroup(client, group);
  const jobs = names.length === 0 ? undefined : names.map((name) => placeOf(name, jobGroup));
  const interrupt = new AbortController();
  const { signal } = interrupt;
  if (execute) onInterrupt(() => interrupt.abort());
  progress(`${execute ? doing : 'Reading'} the dead jobs`);
  const selection = { jobs, ...filterOf('dead', options) };
  const handled = await handleDeadJobs(client, jobGroup, { how, selection, isDryRun: !execute, isForced, signal });
  const { examples, handledBefore, rejected, problems } = handled;
  const isDone = execute && !signal.aborted;
  const result = { jobs: handled.jobs, examples: examples.map(jobJson), handledBefore, rejected, problems };
  if (json) print(JSON.stringify({ group, ...result, isDone }));
  else if (signal.aborted) print(`Stopped after ${counted(handled.jobs, 'job')}. Another run does the rest.`);
  else print(summaryOf(task, handled, execute));
  if (rejected > 0) printProblem([`${counted(rejected, 'job')} cannot be ${how}:`, ...problems].join('\n  '));
}

function summaryOf({ verb, group }: Task, { jobs, examples, handledBefore }: Handled, isDone: boolean): string {
  if (jobs === 0) {
    const before = ` ${counted(handledBefore, 'such job was', 'such jobs were')} already retried, discarded or resent.`;
    return `There is nothing to ${verb}.${handledBefore > 0 ? before : ''}`;
  }
  const what = `${counted(jobs, 'dead job')} of group ${printable(group)}`;
  if (isDone) return `${WORDS[verb].done} ${what}.`;
  const more = jobs > examples.length ? `\nand ${counted(jobs - examples.length, 'more job')}` : '';
  return `${jobTable('dead', examples)}${more}\n\nDry run: would ${verb} ${what}. Add --execute to do it.`;
}
