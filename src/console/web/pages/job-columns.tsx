import { placeName, type StateWithList } from '../../../client/operations/jobs/job.ts';
import { inWrittenOrder } from '../../../std/printable.ts';
import type { JobRow } from '../../records/job-row.ts';
import { Name, Time } from '../parts/marks.tsx';
import type { Column } from '../parts/table.tsx';
import { NextTime } from './job-facts.tsx';

const text = (title: string, of: (job: JobRow) => string | null): Column<JobRow> => ({
  title,
  cell: (job) => <span class="mono">{inWrittenOrder(of(job) ?? '')}</span>,
});
const since = (title: string): Column<JobRow> => ({
  title,
  class: 'm',
  width: 112,
  cell: ({ sinceMs }) => sinceMs !== null && <Time ms={sinceMs} precision="seconds" />,
});
const next = (title: string): Column<JobRow> => ({
  title,
  width: 176,
  cell: ({ nextMs }) => nextMs !== null && <NextTime ms={nextMs} />,
});
const ATTEMPTS: Column<JobRow> = { title: 'Attempts', class: 'r m', width: 80, cell: ({ attempts }) => attempts };
const REASON = text('Reason', ({ reason }) => reason);
const COLUMNS: Readonly<Record<StateWithList, readonly Column<JobRow>[]>> = {
  running: [{ ...ATTEMPTS, title: 'Attempt' }, since('Started'), text('Member', ({ memberId }) => memberId)],
  retrying: [ATTEMPTS, { ...next('Next attempt'), class: 'm' }, REASON],
  scheduled: [next('Due')],
  dead: [ATTEMPTS, since('Died'), REASON],
};

/** A part of the record has a column if some job has it, but not beside a panel. */
export function jobColumns(state: StateWithList, jobs: readonly JobRow[], isNarrow: boolean): Column<JobRow>[] {
  const part = (name: 'id' | 'key' | 'value', column: Omit<Column<JobRow>, 'cell'>): Column<JobRow>[] =>
    isNarrow || jobs.every((job) => job[name] === null) ? [] : [{ ...text('', (job) => job[name]), ...column }];
  return [
    { title: 'Job', width: 150, cell: (job) => <Name text={placeName(job)} /> },
    ...part('id', { title: 'Id', class: 'w', width: 130 }),
    ...part('key', { title: 'Key', class: 'm', width: 130 }),
    ...COLUMNS[state],
    ...part('value', { title: 'Value', class: 'w' }),
  ];
}
