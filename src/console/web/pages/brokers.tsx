import { sizeText } from '../../../std/size-text.ts';
import { counted, duration, listed, whole } from '../../format.ts';
import { link, topicLink } from '../../links.ts';
import type { BrokerRow } from '../../views/brokers-view.ts';
import type { DataOf } from '../../views/views.ts';
import { call } from '../api.ts';
import { Chart } from '../parts/chart.tsx';
import { Command } from '../parts/command.tsx';
import { ChangeButton, Dialog, Effects } from '../parts/dialog.tsx';
import { Head, Section } from '../parts/layout.tsx';
import { About, Bar, Mark, Name } from '../parts/marks.tsx';
import { type Column, Table } from '../parts/table.tsx';
import { toast } from '../parts/toast.tsx';
import { useShell } from '../shell/use-frame.ts';
import { moment } from '../time.ts';
import { BROKER_COLUMNS } from './broker-columns.tsx';
import type { PageProps } from './page-props.ts';

type Chosen = NonNullable<DataOf<'brokers'>['chosen']>;

export function Brokers({ data }: PageProps<'brokers'>) {
  const { brokers, chosen, draining, atMs } = data;
  const { isStale } = useShell();
  const up = brokers.filter(({ state }) => state === 'up');
  const needed = up.filter(({ dependent, leavesTooFew }) => dependent > 0 || leavesTooFew);
  const versions = [...new Set(up.flatMap(({ version }) => version ?? []))].sort((a, b) =>
    b.localeCompare(a, 'en', { numeric: true }),
  );
  const older = up.filter(({ version }) => version !== undefined && version !== versions[0]);
  const hosts = new Set(brokers.flatMap(({ host }) => host ?? []));
  const tellsLoad = versions.length > 0;
  const columns: (Column<BrokerRow> | false)[] = [
    BROKER_COLUMNS.broker,
    { title: 'Address', class: 'm', cell: ({ address = '' }) => <Name text={address} /> },
    brokers.some(({ host }) => host) && { title: 'Host', width: 96, cell: ({ host = '' }) => <Name text={host} /> },
    brokers.some(({ rack }) => rack) && { title: 'Rack', class: 'w', width: 96, cell: ({ rack }) => rack },
    BROKER_COLUMNS.leads,
    { title: 'Replicas', class: 'r w', width: 76, cell: ({ copies }) => whole(copies) },
    tellsLoad && {
      title: 'Load',
      cell: ({ cpuShare }) =>
        cpuShare !== undefined && (
          <span class="gauge">
            <Bar share={cpuShare} />
            <span class="r">{whole(100 * cpuShare)} %</span>
          </span>
        ),
    },
    tellsLoad && BROKER_COLUMNS.flush,
    BROKER_COLUMNS.disk,
    {
      title: 'Used',
      class: 'm nw',
      width: 150,
      cell: ({ disk }) => disk && `${sizeText(disk.usedBytes)} of ${sizeText(disk.totalBytes)}`,
    },
    tellsLoad && { title: 'Version', class: 'm', width: 64, cell: ({ version }) => version },
    tellsLoad && {
      title: 'Uptime',
      class: 'r w',
      width: 88,
      cell: ({ startedAtMs }) => startedAtMs && duration(atMs - startedAtMs),
    },
  ];
  return (
    <>
      <Head
        title="Brokers"
        facts={[
          `${up.length} of ${brokers.length} up`,
          hosts.size > 0 && counted(hosts.size, 'host'),
          !isStale && (needed.length > 0 ? `${named(needed)} must keep running` : 'any one may fail without an outage'),
          tellsLoad && `version ${versions.join(' and ')}`,
        ]}
      />
      <Section title="All brokers" aside={tellsLoad && 'A broker runs on one core; load is its use of that core'}>
        <Table
          columns={columns.filter((column) => column !== false)}
          rows={brokers}
          keyOf={({ id }) => id}
          href={({ id }) => link('brokers', { id })}
          isPicked={({ id }) => id === chosen?.id}
        />
      </Section>
      <div class="cols verdict-first">
        {chosen && <Disk {...chosen} />}
        <div>
          {chosen && <Stopping broker={chosen} isDraining={draining?.includes(chosen.id)} />}
          {older.length > 0 && (
            <Section
              title={`Upgrade to ${versions[0]}`}
              aside={`${up.length - older.length} of ${up.length} done`}
              class="steps"
            >
              <p>
                <Mark level="watch" />
                Still on an older version: broker{' '}
                {listed(
                  older.map(({ id }) => id),
                  10,
                )}
                . <code>flotilla upgrade</code> restarts them one at a time, each when it is safe.
              </p>
            </Section>
          )}
        </div>
      </div>
    </>
  );
}

/** Names their hosts, if they all have one. */
function named(brokers: readonly BrokerRow[]): string {
  const unit = brokers.every(({ host }) => host !== undefined) ? 'host' : 'broker';
  const names = [...new Set(brokers.map(({ id, host }) => (unit === 'host' ? host! : id)))];
  return `${unit}${names.length === 1 ? '' : 's'} ${listed(names, 5)}`;
}

function Disk({ id, disk, used, largest }: Chosen) {
  const title = `Disk of broker ${id}`;
  if (disk === undefined)
    return (
      <Section title={title}>
        <p class="note">It is not responding, or you lack DESCRIBE on the cluster.</p>
      </Section>
    );
  const { usedBytes, limitBytes, growth, fullInMs, isAlarming } = disk;
  const known = used.values.length;
  // The forecast extends until the disk is full, but takes at most a third of the chart.
  const ahead = fullInMs === undefined ? 0 : Math.ceil(Math.min(known / 2, fullInMs / used.stepMs));
  const values = [...used.values, ...new Array<null>(ahead).fill(null)];
  const forecast = values.map((_, i) =>
    i < known - 1 || !fullInMs
      ? null
      : usedBytes + ((limitBytes - usedBytes) * (i - known + 1) * used.stepMs) / fullInMs,
  );
  const trend =
    fullInMs === undefined ? (
      growth === 0 ? (
        'steady'
      ) : (
        'a forecast follows after 10 min'
      )
    ) : (
      <span class={isAlarming ? 'act-t' : 'sub'}>
        {sizeText(growth!)} more each hour, full in <About>{duration(fullInMs, 1)}</About>
      </span>
    );
  return (
    <Section title={title} aside={trend}>
      <Chart
        label="Used space"
        curve={{ ...used, values }}
        second={forecast}
        unit={sizeText}
        top={() => disk.totalBytes}
        now={usedBytes}
        isAlarming={isAlarming}
        height={170}
        end={ahead === 0 ? 'now' : moment(used.startMs + (values.length - 1) * used.stepMs)}
      />
      {largest.length > 0 && (
        <Table
          rows={largest}
          keyOf={([name]) => name}
          href={([name]) => topicLink(name)}
          columns={[
            { title: 'Used by', cell: ([name]) => <Name text={name} href={topicLink(name)} /> },
            { title: 'Stored', class: 'r', width: 96, cell: ([, size]) => sizeText(size) },
          ]}
        />
      )}
    </Section>
  );
}

function Stopping({ broker, isDraining }: { broker: BrokerRow; isDraining: boolean | undefined }) {
  const { id, state, dependent, leavesTooFew, leads, copies } = broker;
  const stopped = counted(dependent, 'partition');
  if (useShell().isStale) {
    return (
      <Section title={`Can broker ${id} be stopped?`}>
        <p>Unknown, until the brokers respond.</p>
      </Section>
    );
  }
  const verdict =
    state !== 'up'
      ? 'It is unresponsive'
      : dependent > 0
        ? `No: ${stopped} would reject writes`
        : leavesTooFew
          ? 'No: too few brokers would be left'
          : 'Yes, without an outage';
  return (
    <Section title={`Can broker ${id} be stopped?`}>
      <ol class="todo">
        <li>
          <Mark level={state !== 'up' ? 'act' : dependent > 0 || leavesTooFew ? 'watch' : 'fine'} />
          <h3>{verdict}</h3>
          <p>
            It leads {whole(leads)} of the {counted(copies, 'partition')} that it holds.{' '}
            {dependent > 0 ? `Too few other replicas of ${stopped} are in sync.` : 'Enough other replicas are in sync.'}
            {isDraining && ' It is being drained, and gets no new partitions.'}
          </p>
          {isDraining !== undefined && (
            <div class="row">
              <ChangeButton class="b" opens={<Drain {...broker} isDraining={isDraining} />}>
                {isDraining ? 'Stop draining' : 'Drain'} broker {id}…
              </ChangeButton>
            </div>
          )}
        </li>
      </ol>
    </Section>
  );
}

function Drain({ id: broker, copies, immovable, isDraining }: BrokerRow & { isDraining: boolean }) {
  const [command, opposite] = isDraining ? (['undrain', 'drain'] as const) : (['drain', 'undrain'] as const);
  const action = `${isDraining ? 'Stop draining' : 'Drain'} broker ${broker}`;
  const submit = async () =>
    toast(await call('place', { broker, command }), () => call('place', { broker, command: opposite }));
  return (
    <Dialog title={`${action}?`} confirm={action} submit={submit}>
      <p>
        {isDraining
          ? 'It gets partitions again.'
          : 'Its replicas move to the other brokers, so that you can remove it. A restart does not need this.'}
      </p>
      <Effects
        of={
          isDraining
            ? { 'Partitions that it still holds': whole(copies) }
            : {
                'Partitions that move': whole(copies - immovable),
                'Partitions that stay (already on all other brokers)': whole(immovable),
              }
        }
      />
      <Command words={['cluster', command, broker]} />
    </Dialog>
  );
}
