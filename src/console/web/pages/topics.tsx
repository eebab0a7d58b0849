import { sizeText } from '../../../std/size-text.ts';
import { rate, short, whole } from '../../format.ts';
import { topicLink } from '../../links.ts';
import { sum } from '../../sum.ts';
import type { DataOf } from '../../views/views.ts';
import { Command } from '../parts/command.tsx';
import { ChangeButton } from '../parts/dialog.tsx';
import { Filtered } from '../parts/filtered.tsx';
import { Empty, Head } from '../parts/layout.tsx';
import { Name, Spark } from '../parts/marks.tsx';
import { type Column, Table } from '../parts/table.tsx';
import { CreateTopic } from './create-topic.tsx';
import type { PageProps } from './page-props.ts';
import { keptFor, readersCell } from './topic-cells.tsx';

type Row = DataOf<'topics'>['topics'][number];

const COLUMNS: readonly Column<Row>[] = [
  { title: 'Name', cell: ({ name }) => <Name text={name} href={topicLink(name)} />, sortBy: ({ name }) => name },
  {
    title: 'Partitions',
    class: 'r m',
    width: 80,
    cell: ({ partitionCount }) => whole(partitionCount),
    sortBy: ({ partitionCount }) => partitionCount,
  },
  { title: 'Records/s', class: 'r', width: 88, cell: writtenCell, sortBy: (row) => row.rate ?? 0 },
  { title: 'Trend', class: 'w', width: 112, cell: ({ spark }) => <Spark values={spark} /> },
  {
    title: 'Stored',
    class: 'r m',
    width: 88,
    cell: (row) => row.bytes !== undefined && sizeText(row.bytes),
    sortBy: (row) => row.bytes ?? 0,
  },
  { title: 'Retention', class: 'w', width: 104, cell: ({ retention }) => keptFor(retention) },
  { title: 'Consumers', class: 'm wide', cell: readersCell, sortBy: ({ reader }) => reader?.behindMs ?? -1 },
];

function writtenCell(row: Row) {
  if (row.leaderless > 0) return <span class="act-t">no leader</span>;
  return row.rate ? short(row.rate) : <span class="calm">{row.rate === 0 ? 'idle' : '–'}</span>;
}

export function Topics({ data }: PageProps<'topics'>) {
  const { topics } = data;
  const stored = sum(topics, (topic) => topic.bytes);
  const facts = [
    stored > 0 && `${sizeText(stored)} of records, before replication`,
    data.rate !== undefined && `${rate(data.rate)} written`,
  ];
  return (
    <>
      <Head title="Topics" facts={topics.length === 0 ? ['None yet'] : facts}>
        <ChangeButton class="b go" opens={<CreateTopic />}>
          Create a topic…
        </ChangeButton>
      </Head>
      {topics.length === 0 ? (
        <Empty title="There are no topics yet">
          <Command words={['topics', 'create', 'first.topic', '--partitions', 6]} />
        </Empty>
      ) : (
        <Filtered rows={topics} noun="topic">
          {(rows) => (
            <Table columns={COLUMNS} rows={rows} keyOf={({ name }) => name} href={({ name }) => topicLink(name)} />
          )}
        </Filtered>
      )}
    </>
  );
}
