import { placeName, type StateWithList } from '../../../client/operations/jobs/job.ts';
import type { JobRow } from '../../records/job-row.ts';
import { Name, Time } from '../parts/marks.tsx';
import type { Column } from '../parts/table.tsx';
import { NextTime } from './job-facts.tsx';

const text = (title: string, of: (job: JobRow) => string | null): Column<JobRow> => ({
  title,
  cell: (job) => <span class="mono">{of(job)}</span>,
});
const since = (title: string): Column<JobRow> => ({
  title,
  class: 'm',
  width: 112,
  cell: ({ sinceMs }) => sinceMs !== null && <Time ms={sinceMs} precision="seconds" />,
});
const next = (title: string): Column<JobRow> => ({
  title,
  class: 'wrap',
  width: 176,
  cell: ({ nextMs }) => nextMs !== null && <NextTime ms={nextMs} />,
});
const ATTEMPTS: Column<JobRow> = { title: 'Attempts', class: 'r m', width: 80, cell: ({ attempts }) => attempts };
/** Reasons often differ only at their end, so they are never cut. */
const REASON: Column<JobRow> = { ...text('Reason', ({ reason }) => reason), class: 'wrap' };
const COLUMNS: Readonly<Record<StateWithList, readonly Column<JobRow>[]>> = {
  running: [{ ...ATTEMPTS, title: 'Attempt' }, since('Started'), text('Member', ({ memberId }) => memberId)],
  retrying: [ATTEMPTS, { ...next('Next attempt'), class: 'm' }, REASON],
  scheduled: [next('Due')],
  dead: [ATTEMPTS, since('Died'), REASON],
};

/** A part of the record has a column if some job has it. Without room for that, the id and the key go under the name. */
export function jobColumns(state: StateWithList, jobs: readonly JobRow[], isNarrow: boolean): Column<JobRow>[] {
  const part = (name: 'id' | 'key' | 'value', column: Omit<Column<JobRow>, 'cell'>): Column<JobRow>[] =>
    !isNarrow && jobs.some((job) => job[name]) ? [{ ...text('', (job) => job[name]), ...column }] : [];
  const nameCell = (job: JobRow) => (
    <>
      <Name text={placeName(job)} />
      {(['id', 'key'] as const).map(
        (name) =>
          job[name] && (
            <small key={name} class={isNarrow ? 'under' : 'under for-w'}>
              {name} <span class="mono">{job[name]}</span>
            </small>
          ),
      )}
    </>
  );
  const hasReason = COLUMNS[state].includes(REASON);
  return [
    { title: 'Job', width: 150, cell: nameCell },
    ...part('id', { title: 'Id', class: 'w wrap', width: 150 }),
    ...part('key', { title: 'Key', class: 'w wrap', width: 150 }),
    ...COLUMNS[state],
    ...part('value', { title: 'Value', class: 'w', ...(hasReason && { width: 150 }) }),
  ];
}
