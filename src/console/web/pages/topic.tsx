import { sizeText } from '../../../std/size-text.ts';
import { counted, whole } from '../../format.ts';
import { link, recordLink } from '../../links.ts';
import { sum } from '../../sum.ts';
import type { DataOf } from '../../views/views.ts';
import { useAnswer } from '../api.ts';
import { Command } from '../parts/command.tsx';
import { ChangeButton } from '../parts/dialog.tsx';
import { Refusal } from '../parts/form.tsx';
import { Head, Section } from '../parts/layout.tsx';
import { Pennant } from '../parts/marks.tsx';
import { type Column, Table } from '../parts/table.tsx';
import { DeleteTopic } from './delete-topic.tsx';
import { EmptyTopic } from './empty-topic.tsx';
import { GroupTable } from './group-table.tsx';
import type { PageProps } from './page-props.ts';
import { keyOfRecord, recordColumns } from './record-columns.tsx';
import { keptFor, readersCell } from './topic-cells.tsx';
import { TopicSettings } from './topic-settings.tsx';
import { useOutcomes } from './use-outcomes.tsx';
import { WriteRecord } from './write-record.tsx';
import { Written } from './written.tsx';

const PARTITIONS: readonly Column<DataOf<'topic'>['partitions'][number]>[] = [
  { title: 'No.', class: 'r', width: 48, cell: ({ partition }) => partition },
  {
    title: 'Leader',
    width: 80,
    cell: ({ leader }) => (leader === undefined ? <span class="act-t">none</span> : <Pennant id={leader} />),
  },
  {
    title: 'Followers',
    cell: ({ replicas, leader, inSync }) =>
      replicas
        .filter((id) => id !== leader)
        .map((id) => <Pennant key={id} id={id} state={inSync.includes(id) ? 'dim' : 'late'} />),
  },
  { title: 'Term', class: 'r w', width: 64, cell: ({ epoch }) => epoch },
  { title: 'First offset', class: 'r w', cell: ({ start }) => start !== undefined && whole(start) },
  {
    title: 'Next offset',
    class: 'r',
    cell: ({ end }) => (end === undefined ? 'no reply' : whole(end)),
    sortBy: ({ end = 0 }) => end,
  },
  {
    title: 'Stored',
    class: 'r m',
    cell: (row) => row.bytes !== undefined && sizeText(row.bytes),
    sortBy: (row) => row.bytes ?? 0,
  },
  { title: 'Consumers', class: 'm wide', cell: readersCell },
];

export function Topic({ data }: PageProps<'topic'>) {
  const { name: topic, partitions, readers, retention, isMirror } = data;
  const offsets = sum(partitions, ({ start = 0, end = start }) => end - start);
  const { answer: newest, error } = useAnswer('newestRecords', { topic }, offsets);
  const outcomes = useOutcomes(topic, newest ?? []);
  const lacking = partitions.filter(({ inSync, replicas }) => inSync.length < replicas.length).length;
  const health =
    data.leaderless > 0
      ? `${data.leaderless} without a leader`
      : lacking > 0
        ? `${lacking} under-replicated`
        : 'all in sync';
  const size = data.bytes === undefined ? undefined : sizeText(data.bytes);
  const { time, key, value } = recordColumns('');
  const running = readers.filter(({ members }) => members !== 0).map(({ name }) => name);
  return (
    <>
      <Head
        above={<a href="/topics">Topics</a>}
        title={<code>{topic}</code>}
        facts={[
          counted(partitions.length, 'partition'),
          `on ${counted(partitions[0]?.replicas.length ?? 0, 'broker')} each, ${health}`,
          isMirror ? 'kept as long as on the source' : retention !== undefined && `kept ${keptFor(retention)}`,
          size,
        ]}
      >
        <a class="b go" href={link('messages', { topic })}>
          Search or watch messages
        </a>
        {!isMirror && (
          <ChangeButton
            class="b"
            opens={<WriteRecord topic={topic} partitions={partitions.length} readers={readers.length} />}
          >
            Write a record…
          </ChangeButton>
        )}
        <ChangeButton class="b risk" opens={<EmptyTopic topic={topic} />}>
          Empty…
        </ChangeButton>
        <ChangeButton class="b risk" opens={<DeleteTopic topic={topic} running={running} />}>
          Delete…
        </ChangeButton>
      </Head>
      {isMirror && (
        <p class="partial">
          This topic is a <a href="/mirror">mirror</a>. Producers can write to it once it is promoted.
        </p>
      )}
      <div class="cols">
        <Section title="Newest records" aside={<a href={link('messages', { topic })}>All, or live</a>}>
          <Refusal text={error} />
          {newest?.length === 0 && isMirror ? (
            <p class="note">No records.</p>
          ) : newest?.length === 0 ? (
            <div class="fields">
              <p>No records. Run this, then type one record per line:</p>
              <Command words={['produce', { operand: topic }]} />
            </div>
          ) : (
            <Table
              class="msgs"
              columns={[time, ...outcomes.columns, key, value]}
              rows={newest ?? []}
              keyOf={keyOfRecord}
              href={({ partition, offset }) => recordLink({ topic, partition }, offset)}
            />
          )}
        </Section>
        <Written topic={topic} writing={data.writing} />
      </div>
      <Section title="Consumers">
        {readers.length === 0 ? (
          <p class="note">No group has committed offsets.</p>
        ) : (
          <GroupTable groups={readers} areOfOneTopic />
        )}
      </Section>
      <Section title="Partitions">
        <Table
          columns={PARTITIONS}
          rows={partitions}
          keyOf={({ partition }) => partition}
          href={({ partition }) => link('messages', { topic, partition })}
        />
      </Section>
      <TopicSettings topic={topic} sizeBytes={data.bytes} version={data.storageAtMs} />
    </>
  );
}
