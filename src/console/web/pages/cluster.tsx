import { sizeText } from '../../../std/size-text.ts';
import { counted, duration, HOUR_MS, spelled, whole } from '../../format.ts';
import { link } from '../../links.ts';
import { sum } from '../../sum.ts';
import type { DataOf } from '../../views/views.ts';
import { Plot } from '../parts/chart.tsx';
import { roundUp } from '../parts/chart-scales.ts';
import { Command } from '../parts/command.tsx';
import { Filtered } from '../parts/filtered.tsx';
import { Head, Section } from '../parts/layout.tsx';
import { About, Bar, Name, Pennant, Time, Words } from '../parts/marks.tsx';
import { type Column, Table } from '../parts/table.tsx';
import { useShell } from '../shell/use-frame.ts';
import { moment } from '../time.ts';
import { LeaderMap } from './leader-map.tsx';
import type { PageProps } from './page-props.ts';

type Data = DataOf<'cluster'>;
type Raft = NonNullable<Data['raft']>;

/** This many partitions fit on any screen. */
const UNFILTERED_MAX = 250;
const NEW_MS = 5000;

const CATCH_UPS: readonly Column<Data['catchUps'][number]>[] = [
  {
    title: 'Partition',
    cell: ({ topic, partition }) => (topic === null ? 'metadata' : <Name text={`${topic} ${partition}`} />),
  },
  { title: 'To', width: 52, cell: ({ broker }) => <Pennant id={broker} /> },
  {
    title: 'Done',
    class: 'w',
    width: 110,
    cell: ({ share, copiedBytes }) =>
      copiedBytes === undefined ? <Bar share={share} level="watch" /> : `${sizeText(copiedBytes)} sent`,
  },
  {
    title: 'Left',
    class: 'r',
    width: 116,
    cell: ({ leftMs, entriesBehind, uncopiedBytes }) =>
      uncopiedBytes !== undefined ? (
        sizeText(uncopiedBytes)
      ) : leftMs === undefined ? (
        counted(entriesBehind, 'entry', 'entries')
      ) : (
        <About>{duration(Math.max(1000, leftMs), 1)}</About>
      ),
  },
];

export function Cluster({ data }: PageProps<'cluster'>) {
  const { partitions, topics, brokers, catchingUp, catchUps, raft } = data;
  const map = (shown: Readonly<Data['topics']>) => <LeaderMap topics={shown} brokers={brokers} />;
  return (
    <>
      <Head
        title={useShell().isStale ? 'The leaders cannot be checked' : verdict(data)}
        facts={[
          raft &&
            (raft.metadata ? (
              `broker ${raft.metadata.leader} is the controller, term ${raft.metadata.term}`
            ) : (
              <span class="act-t">there is no controller</span>
            )),
          catchingUp > 0 && `${counted(catchingUp, 'replica')} catching up`,
          raft && lastElection(raft),
        ]}
      />
      <Section title="Who leads what, live" aside="A column is a partition, a row is a broker">
        {partitions === 0 && (
          <>
            <p class="note">The first topic appears here with its leaders and followers.</p>
            <Command words={['topics', 'create', 'orders', '--partitions', 6]} />
          </>
        )}
        {partitions > UNFILTERED_MAX ? (
          <Filtered rows={topics} noun="topic">
            {map}
          </Filtered>
        ) : (
          partitions > 0 && map(topics)
        )}
      </Section>
      <div class="cols">
        <div>
          {raft ? (
            <Story {...raft} />
          ) : (
            <Section title="Live events">
              <p class="note">
                {data.isFlotilla
                  ? 'No broker reports its elections. You need DESCRIBE on the cluster to see them.'
                  : 'Only Flotilla brokers report elections and catch-ups.'}
              </p>
            </Section>
          )}
        </div>
        <div>
          <Section title="Brokers">
            <Table
              columns={brokerColumns(raft)}
              rows={brokers}
              keyOf={({ id }) => id}
              href={({ id }) => link('brokers', { id })}
            />
          </Section>
          {raft && (
            <Section
              title="Catching up"
              aside={catchingUp > catchUps.length && `${catchUps.length} of ${whole(catchingUp)}`}
            >
              {catchingUp === 0 ? (
                <p class="note">No replica is catching up.</p>
              ) : (
                <Table columns={CATCH_UPS} rows={catchUps} keyOf={(_, i) => i} />
              )}
            </Section>
          )}
        </div>
      </div>
    </>
  );
}

function Story({ elections, log, witness, sinceMs, nowMs }: Raft) {
  const count = counted(sum(elections.values, Number), 'election');
  return (
    <>
      <Section title="Elections, last hour" aside={`${count} since ${moment(Math.max(sinceMs, elections.startMs))}`}>
        <Plot
          label={count}
          curve={elections}
          unit={(value) => counted(value, 'election')}
          top={(largest) => roundUp(Math.max(4, largest))}
          height={110}
          hasBars
        />
      </Section>
      <Section title="Live events" aside={`As broker ${witness} sees it`} class="after">
        {log.length === 0 && <p class="note">No elections or broker failures since {moment(sinceMs)}.</p>}
        <ol class="log" aria-live="polite">
          {log.map(({ number, atMs, text }) => (
            <li key={number} class={nowMs - atMs < NEW_MS ? 'new' : undefined}>
              <Time ms={atMs} precision="seconds" />
              <span>
                <Words text={text} />
              </span>
            </li>
          ))}
        </ol>
      </Section>
    </>
  );
}

function brokerColumns(raft: Raft | undefined): Column<Data['brokers'][number]>[] {
  return [
    {
      title: 'Broker',
      cell: ({ id }) => (
        <>
          <Pennant id={id} /> {id === raft?.metadata?.leader && <small>controller</small>}
        </>
      ),
    },
    { title: 'Leads', class: 'r', width: 64, cell: ({ leads }) => whole(leads) },
    {
      title: raft ? `Last heard by ${raft.witness}` : 'State',
      cell({ id, isGone, heardAgoMs }) {
        if (isGone)
          return <span class="act-t">offline{heardAgoMs !== undefined && ` for ${duration(heardAgoMs)}`}</span>;
        if (heardAgoMs === undefined) return id === raft?.witness ? '–' : 'up';
        return `${heardAgoMs < 1000 ? `${heardAgoMs} ms` : duration(heardAgoMs)} ago`;
      },
    },
  ];
}

function verdict({ partitions, leaderless, brokers }: Data): string {
  const gone = brokers.filter(({ isGone }) => isGone).length;
  const absence = gone === 0 ? '' : `, ${spelled(gone).toLowerCase()} ${gone === 1 ? 'broker' : 'brokers'} offline`;
  if (leaderless > 0) return `${counted(leaderless, 'partition has', 'partitions have')} no leader${absence}`;
  const led = ['There are no partitions yet', 'The only partition has a leader'][partitions];
  return `${led ?? `All ${whole(partitions)} partitions have a leader`}${absence}`;
}

function lastElection({ lastElectionMs, sinceMs, nowMs }: Raft): string {
  if (lastElectionMs === undefined) return `no election since ${moment(sinceMs)}`;
  const agoMs = nowMs - lastElectionMs;
  return `last election ${agoMs < HOUR_MS ? `${duration(agoMs, 1)} ago` : `at ${moment(lastElectionMs)}`}`;
}
