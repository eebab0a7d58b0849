import { useState } from 'preact/hooks';
import { sizeText } from '../../../std/size-text.ts';
import { counted, duration, listed } from '../../format.ts';
import { sum } from '../../sum.ts';
import type { DataOf } from '../../views/views.ts';
import { call } from '../api.ts';
import { Code, Command } from '../parts/command.tsx';
import { ChangeButton, Dialog } from '../parts/dialog.tsx';
import { Choice } from '../parts/form.tsx';
import { Empty, Head, Section } from '../parts/layout.tsx';
import { Mark, Words } from '../parts/marks.tsx';
import { Table } from '../parts/table.tsx';
import { toast } from '../parts/toast.tsx';
import { EXPORTS, REJECTS, TIERS } from './lake-columns.tsx';
import type { PageProps } from './page-props.ts';

type Data = DataOf<'lake'>;

const TITLE = 'Lake and tiering';
/** Exports tend to fail together, for the same reason. */
const PROBLEMS_SHOWN = 3;
const MODES = [
  ['raw', 'Key, value and headers as they are'],
  ['json', 'A column for each field of a JSON value'],
  ['schema', 'The columns and types of the registered schema'],
] as const;

export function Lake({ data }: PageProps<'lake'>) {
  const { exports, rejects, tiers, exportable, unheard } = data;
  if (!data.isFlotilla || data.isForbidden)
    return (
      <>
        <Head title={TITLE} />
        <Empty
          title={
            data.isForbidden
              ? 'Shown only to users who may see the cluster'
              : 'Only Flotilla brokers report tables and tiers'
          }
        />
      </>
    );
  const rejected = sum(rejects, ({ records }) => records);
  const failing = exports.filter(({ state }) => state === 'failing').length;
  const isCounted = exports.every((each) => each.rejected !== undefined && !each.hasMoreRejects);
  return (
    <>
      <Head
        title={TITLE}
        facts={[
          exports.length === 0
            ? 'no topic is exported'
            : `${counted(exports.length, 'topic is', 'topics are')} exported, ${exports.length > 1 ? 'the slowest ' : ''}${duration(Math.max(...exports.map(({ lagMs }) => lagMs)))} behind`,
          failing > 0 && <span class="act-t">{counted(failing, 'export failing', 'exports failing')}</span>,
          rejected > 0 && (
            <span class="watch-t">
              {!isCounted && 'at least '}
              {counted(rejected, 'record')} rejected
            </span>
          ),
          tiers.length > 0 && `${sizeText(sum(tiers, ({ storedBytes }) => storedBytes))} in the object store`,
          unheard.length > 0 && <span class="watch-t">broker {listed(unheard)} did not respond</span>,
        ]}
      >
        {exportable.length > 0 && (
          <ChangeButton class="b go" opens={<ExportTopic topics={exportable} />}>
            Export a topic…
          </ChangeButton>
        )}
      </Head>
      <Section title="Exports to tables">
        <Exports {...data} />
      </Section>
      {exports.length > 0 && <Rejects {...data} />}
      <Section
        title="Older records in the object store"
        aside={tiers.length > 0 && 'Consumers see one topic. Sizes per replica'}
      >
        {tiers.length > 0 ? (
          <Table columns={TIERS} rows={tiers} keyOf={({ topic }) => topic} />
        ) : (
          <>
            <p class="note">
              No topic is tiered. If the brokers set <code>remote.storage.url</code>, this keeps one day on their disks
              and the rest in the store:
            </p>
            <Command
              words={['topics', 'alter', 'TOPIC', 'remote.storage.enable=true', 'local.retention.ms=86400000']}
            />
          </>
        )}
      </Section>
    </>
  );
}

function Exports({ exports, hasLake }: Data) {
  if (exports.length === 0)
    return (
      <>
        <p class="note">
          An exported topic is also an Apache Iceberg table, with each record once.{' '}
          {hasLake ? 'To export one:' : "First set a warehouse location in each broker's properties:"}
        </p>
        {hasLake ? (
          <Command words={['topics', 'alter', 'TOPIC', 'iceberg.enable=true']} />
        ) : (
          <Code text="iceberg.warehouse=s3://BUCKET/FOLDER" />
        )}
      </>
    );
  return (
    <>
      {exports
        .filter(({ problem }) => problem !== undefined)
        .slice(0, PROBLEMS_SHOWN)
        .map(({ topic, problem }) => (
          <p class="note" key={topic}>
            <Mark level="act" />
            <Words text={`\`${topic}\` cannot be exported: ${problem}`} />
          </p>
        ))}
      <Table columns={EXPORTS} rows={exports} keyOf={({ topic }) => topic} />
    </>
  );
}

function Rejects({ exports, rejects }: Data) {
  const uncounted = exports.filter(({ rejected, rejectsError }) => rejected === undefined || rejectsError);
  return (
    <Section title="Rejected records" aside="Kept in a dead-letter table; the export continues without them">
      {rejects.length > 0 && <Table columns={REJECTS} rows={rejects} keyOf={({ topic, reason }) => topic + reason} />}
      {rejects.length + uncounted.length === 0 && <p class="note">None are waiting.</p>}
      {uncounted.length > 0 && (
        <p class="note">
          Not counted yet: {listed(uncounted.map(({ topic }) => topic))}.{' '}
          {uncounted.find(({ rejectsError }) => rejectsError)?.rejectsError}
        </p>
      )}
    </Section>
  );
}

function ExportTopic({ topics }: { topics: readonly string[] }) {
  const [topic, setTopic] = useState(topics[0]!);
  const [mode, setMode] = useState('raw');
  return (
    <Dialog
      title="Export a topic"
      confirm="Start the export"
      submit={async () => toast(await call('exportTopic', { topic, mode }))}
    >
      <div class="fields">
        <Choice label="Topic" value={topic} set={setTopic} of={topics.map((name) => [name, name])} />
        <Choice label="Row format; fixed once the table exists" value={mode} set={setMode} of={MODES} />
      </div>
      <Command words={['topics', 'alter', { operand: topic }, 'iceberg.enable=true', `iceberg.mode=${mode}`]} />
    </Dialog>
  );
}
