import { placeName } from '../../../client/operations/jobs/job.ts';
import { link, recordLink, topicLink } from '../../links.ts';
import type { FoundSchedule } from '../../records/find-schedules.ts';
import { call, useAnswer } from '../api.ts';
import { Command } from '../parts/command.tsx';
import { ChangeButton, Dialog, Effects } from '../parts/dialog.tsx';
import { Filtered } from '../parts/filtered.tsx';
import { Choice, Refusal } from '../parts/form.tsx';
import { Empty, Head } from '../parts/layout.tsx';
import { Name, Time } from '../parts/marks.tsx';
import { type Column, Table } from '../parts/table.tsx';
import { toast } from '../parts/toast.tsx';
import { navigate } from '../shell/navigation.ts';
import { NextTime } from './job-facts.tsx';
import type { PageProps } from './page-props.ts';

const COLUMNS: readonly Column<FoundSchedule>[] = [
  {
    title: 'Schedule',
    class: 'wrap',
    cell: (row) => (
      <>
        <Name text={row.name} />
        <small class="under for-w">{row.repeats}</small>
        <small class="under for-w">
          in {row.topic}, {row.priority} priority
        </small>
      </>
    ),
    sortBy: ({ name }) => name,
  },
  {
    title: 'Topic',
    class: 'w',
    cell: ({ topic }) => <Name text={topic} href={topicLink(topic)} />,
    sortBy: ({ topic }) => topic,
  },
  { title: 'Repeats', class: 'w wrap', cell: ({ repeats }) => repeats },
  { title: 'Priority', class: 'w', width: 72, cell: ({ priority }) => priority },
  {
    title: 'Next tick',
    class: 'wrap',
    cell: (row) => (
      <>
        {nextTick(row)}
        <small class="under for-w">Last: {lastTick(row)}</small>
      </>
    ),
    sortBy: ({ nextMs }) => -(nextMs ?? Number.MAX_VALUE),
  },
  { title: 'Last tick', class: 'w wrap', cell: lastTick },
  {
    title: '',
    class: 'r',
    width: 80,
    cell: (row) => (
      <ChangeButton class="l" aria-label={`Run ${row.name} now`} opens={<RunSchedule {...row} />}>
        Run now…
      </ChangeButton>
    ),
  },
];

export function Schedules({ data: { atMs, isFlotilla, topics }, query: { topic } }: PageProps<'schedules'>) {
  const { answer, error } = useAnswer('schedules', isFlotilla ? { topic } : undefined, atMs);
  return (
    <>
      <Head title="Schedules">
        {isFlotilla && topics.length > 0 && (
          <Choice
            label="Topic"
            value={topic ?? ''}
            set={(name) => navigate(link('schedules', { topic: name }))}
            of={[['', 'All topics'], ...topics.map((name) => [name, name] as const)]}
          />
        )}
      </Head>
      {!isFlotilla && <Empty title="Schedules need Flotilla's brokers" />}
      {isFlotilla && !answer && !error && (
        <p class="prog" role="status">
          Searching for schedules…
        </p>
      )}
      <Refusal text={error} />
      {answer?.problems.map((problem) => (
        <p key={problem} class="partial">
          {problem}
        </p>
      ))}
      {answer?.schedules.length === 0 && answer.problems.length === 0 && (
        <Empty title="No schedule was found">
          <p>
            A schedule adds a job to a queue at each tick. Applications set one with <code>queue.setSchedule</code>.
          </p>
        </Empty>
      )}
      {answer && answer.schedules.length > 0 && (
        <Filtered rows={answer.schedules} noun="schedule">
          {(rows) => <Table columns={COLUMNS} rows={rows} keyOf={(row) => `${row.topic} ${row.id}`} />}
        </Filtered>
      )}
    </>
  );
}

function nextTick({ nextMs }: FoundSchedule) {
  return nextMs === null ? 'never' : <NextTime ms={nextMs} />;
}

function lastTick({ topic, lastTickMs, lastOffset: offset, isWaiting }: FoundSchedule) {
  if (offset === null) return <span class="calm">none yet</span>;
  const job = { topic, partition: 0, offset };
  return (
    <>
      {lastTickMs !== null && <Time ms={lastTickMs} precision="seconds" />}
      <small class="under">
        <a href={recordLink(job, offset)}>{placeName(job)}</a>
        {isWaiting && ', not started'}
      </small>
    </>
  );
}

function RunSchedule(schedule: FoundSchedule) {
  const { topic, id, name, priority } = schedule;
  return (
    <Dialog
      title={
        <>
          Run the schedule <code>{name}</code> now?
        </>
      }
      confirm="Run now"
      submit={() => call('runSchedule', { topic, id }).then(toast)}
    >
      <p>This adds one job, unless the schedule's last job has not started yet.</p>
      <Effects of={{ Topic: topic, Priority: priority, 'The next tick stays': nextTick(schedule) }} />
      <Command words={['schedules', 'run', { operand: topic }, { operand: id }]} />
    </Dialog>
  );
}
