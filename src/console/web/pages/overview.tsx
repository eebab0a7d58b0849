import { sizeText } from '../../../std/size-text.ts';
import { counted, short, spelled, whole } from '../../format.ts';
import { link, topicLink } from '../../links.ts';
import type { DataOf } from '../../views/views.ts';
import { Code, Command } from '../parts/command.tsx';
import { Head, Section } from '../parts/layout.tsx';
import { Bar, Name, Time, Words } from '../parts/marks.tsx';
import { Table } from '../parts/table.tsx';
import { useShell } from '../shell/use-frame.ts';
import { BROKER_COLUMNS } from './broker-columns.tsx';
import { GroupTable } from './group-table.tsx';
import type { PageProps } from './page-props.ts';
import { needYou, ProblemList, worthWatching } from './problem-list.tsx';
import { Written } from './written.tsx';

export function Overview({ data }: PageProps<'overview'>) {
  const { problems, groups, events, writing, busiest, brokers, leaderless, lackingCopy } = data;
  const { counts, outage, isStale } = useShell();
  const up = brokers.filter(({ state }) => state === 'up').length;
  if (data.isEmpty && !isStale) return <FirstRecord brokers={up} />;
  const writes = outage ? 'The cluster is unreachable.' : isStale ? 'Waiting for the brokers.' : writesText(data);
  const needs = counts.problems ? (
    <>
      <em>{needYou(counts.problems)}.</em>
      {data.watched > 0 && <span class="calm"> {worthWatching(data.watched)}.</span>}
    </>
  ) : (
    <span class="calm">
      {data.isChecking
        ? 'Checking a group that is behind.'
        : problems.length > 0
          ? 'Something is worth watching.'
          : data.isComplete
            ? 'Nothing needs you.'
            : 'Not everything could be checked.'}
    </span>
  );
  const { broker, leads, flush, disk } = BROKER_COLUMNS;
  return (
    <>
      <Head
        isSentence
        title={
          <>
            {writes} {!isStale && needs}
          </>
        }
        facts={[
          `${up} of ${counted(brokers.length, 'broker')} up`,
          leaderless > 0 ? (
            <b key="leaderless" class="act-t">
              {counted(leaderless, 'partition')} without a leader
            </b>
          ) : (
            `${counted(data.partitions, 'partition')}, all with a leader`
          ),
          lackingCopy > 0 ? `${whole(lackingCopy)} under-replicated` : 'all replicas in sync',
        ]}
      />
      <div class="cols">
        <div>
          {problems.length > 0 && (
            <Section title="What to do" aside={<a href="/problems">All problems</a>}>
              <ProblemList problems={problems} />
              {data.otherProblems > 0 && (
                <p class="note below">
                  <a href="/problems">{counted(data.otherProblems, 'more problem')}</a>
                </p>
              )}
            </Section>
          )}
          <Section title="Consumer lag" aside={<a href="/groups">All groups</a>}>
            {groups.length === 0 ? (
              <p class="note">{data.mayLackGroups ? 'No group can be listed.' : 'No consumers yet.'}</p>
            ) : (
              <GroupTable groups={groups} isBrief />
            )}
            {data.otherGroups > 0 && (
              <p class="note below">{counted(data.otherGroups, 'other is', 'others are')} no worse off.</p>
            )}
          </Section>
          <Section title="Recent events" class="after">
            {events.length === 0 && <p class="note">Nothing has changed since the console connected.</p>}
            <ol class="log">
              {events.map(({ atMs, text }) => (
                <li key={atMs + text}>
                  <Time ms={atMs} />
                  <span>
                    <Words text={text} />
                  </span>
                </li>
              ))}
            </ol>
          </Section>
        </div>
        <div>
          <Written writing={writing}>
            {busiest.length > 0 && (
              <Table
                rows={busiest}
                keyOf={({ name }) => name}
                href={({ name }) => topicLink(name)}
                columns={[
                  { title: 'Busiest topics', cell: ({ name }) => <Name text={name} href={topicLink(name)} /> },
                  { title: 'Records/s', class: 'r', width: 84, cell: (topic) => short(topic.rate) },
                  {
                    title: 'Share',
                    class: 'w',
                    width: 140,
                    cell: (topic) => <Bar share={topic.rate / writing.recordRate!} />,
                  },
                ]}
              />
            )}
          </Written>
          <Section title="Brokers" aside={<a href="/brokers">Load and versions</a>}>
            <Table
              rows={brokers}
              keyOf={({ id }) => id}
              href={({ id }) => link('brokers', { id })}
              columns={[
                broker,
                leads,
                ...(brokers.some(({ version }) => version) ? [flush] : []),
                disk,
                {
                  title: 'Free',
                  class: 'r',
                  width: 72,
                  cell: (row) =>
                    row.disk && <span class={row.disk.isAlarming ? 'act-t' : ''}>{sizeText(row.disk.freeBytes)}</span>,
                },
              ]}
            />
          </Section>
        </div>
      </div>
    </>
  );
}

function writesText({
  stopsWrites,
  stopsAllWrites,
  mayStopWrites,
  unreplicated,
  partitions,
}: DataOf<'overview'>): string {
  if (stopsWrites) return `${stopsAllWrites ? 'All' : 'Some'} writes are failing.`;
  if (mayStopWrites) return 'Some writes may be failing.';
  if (unreplicated > 0) return `${unreplicated < partitions ? 'Some writes' : 'Writes'} have only one copy.`;
  return 'Writes are safe.';
}

function FirstRecord({ brokers }: { brokers: number }) {
  const { bootstrapServer, user } = useShell();
  const program = `import { Kafka } from 'kafkajs';

const kafka = new Kafka({ brokers: ['${bootstrapServer}']${user === undefined ? '' : ', ssl, sasl'} });
const producer = kafka.producer({ idempotent: true });
await producer.connect();
await producer.send({ topic: 'first.topic', messages: [{ value: 'hello' }] });`;
  return (
    <div class="empty">
      <h1 class="say">
        {spelled(brokers)} {brokers === 1 ? 'broker is up and ready' : 'brokers are up and ready'} for a first record.
      </h1>
      <p>Any Kafka client works unchanged. With kafkajs:</p>
      <Code text={program} />
      <p>
        Or <a href="/topics">create a topic</a> and type records into a terminal:
      </p>
      <Command words={['produce', 'first.topic']} />
      <p class="note">This page updates when the record arrives.</p>
    </div>
  );
}
