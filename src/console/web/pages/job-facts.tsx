/** The state of one job, for the panels of jobs and of records. */
import type { ComponentChildren } from 'preact';
import { Fragment } from 'preact';
import { type JobState, placeName } from '../../../client/operations/jobs/job.ts';
import { counted, duration } from '../../format.ts';
import { groupLink, recordLink } from '../../links.ts';
import type { JobRow } from '../../records/job-row.ts';
import { useAnswer } from '../api.ts';
import { Time } from '../parts/marks.tsx';
import { DeadJobButtons } from './dead-jobs-dialog.tsx';
import { JobIdButtons } from './job-id-dialogs.tsx';

const STATES: Readonly<Record<JobState, { readonly title: string; readonly since?: string; readonly note?: string }>> =
  {
    waiting: { title: 'Waiting', note: 'for a worker, or for an earlier job with its key or id' },
    scheduled: { title: 'Scheduled' },
    running: { title: 'Running', since: 'Started' },
    retrying: { title: 'Retrying', since: 'Failed' },
    dead: { title: 'Dead', since: 'Died' },
    discarded: { title: 'Discarded', note: 'after it had died' },
    resent: { title: 'Resent', note: 'as a new record, after it had died' },
    finished: { title: 'Finished' },
    cancelled: { title: 'Cancelled', note: 'or replaced, so no group starts it' },
    deleted: { title: 'Deleted', note: 'from its topic' },
  };

interface Props {
  group: string;
  job: JobRow & { readonly mayBeDead?: boolean };
  /** Called after a change to the job. */
  changed(): void;
}

export function JobFacts({ group, job, changed }: Props) {
  const { state, id, key, attempts, round, memberId, sinceMs, nextMs, reason, letter } = job;
  const { title, since = 'Since', note } = STATES[state];
  const { topic, partition, offset } = job;
  const { answer: priority } = useAnswer('jobPriority', { job: { topic, partition, offset }, letter });
  const facts: Record<string, ComponentChildren> = {
    Job: <a href={recordLink(job, job.offset)}>{placeName(job)}</a>,
    Id: id !== null && <span class="mono">{id}</span>,
    Key: key !== null && <span class="mono">{key}</span>,
    Priority: priority,
    Attempts: attempts !== null && `${attempts}`,
    'Died before': round > 0 && counted(round, 'time'),
    Member: memberId !== null && <span class="mono">{memberId}</span>,
    [since]: sinceMs !== null && <Time ms={sinceMs} precision="seconds" />,
    [state === 'scheduled' ? 'Due' : 'Next attempt']: nextMs !== null && <NextTime ms={nextMs} />,
    Reason: reason !== null && <span class="mono">{reason}</span>,
    'Dead letter': letter !== null && <a href={recordLink(letter, letter.offset)}>{placeName(letter)}</a>,
  };
  return (
    <section class="job" aria-label={`The job in ${group}`}>
      <header>
        <p>
          <b class={state === 'dead' ? 'act-t' : ''}>{title}</b> in <a href={groupLink(group)}>{group}</a>
          {note && <span class="sub">, {note}</span>}
          {job.mayBeDead && <span class="sub">. It may be dead: its letters could not all be searched</span>}
        </p>
        {letter !== null && <DeadJobButtons group={group} selection={{ jobs: [job] }} done={changed} />}
        <JobIdButtons job={job} done={changed} />
      </header>
      <dl>
        {Object.entries(facts).map(
          ([label, content]) =>
            content && (
              <Fragment key={label}>
                <dt>{label}</dt>
                <dd>{content}</dd>
              </Fragment>
            ),
        )}
      </dl>
    </section>
  );
}

export function NextTime({ ms }: { ms: number }) {
  const leftMs = ms - Date.now();
  return (
    <>
      <Time ms={ms} precision="seconds" /> <span class="sub">{leftMs > 0 ? `in ${duration(leftMs, 1)}` : 'due'}</span>
    </>
  );
}
