import { counted, duration, listed, MINUTE_MS, whole } from '../../format.ts';
import { link, recordLink } from '../../links.ts';
import type { DataOf } from '../../views/views.ts';
import { type AnswerOf, call, useAnswer } from '../api.ts';
import { Command } from '../parts/command.tsx';
import { ChangeButton, Dialog, Effects } from '../parts/dialog.tsx';
import { Filtered } from '../parts/filtered.tsx';
import { Refusal } from '../parts/form.tsx';
import { Empty, Head, Section } from '../parts/layout.tsx';
import { Name, Pennant } from '../parts/marks.tsx';
import { type Column, Table } from '../parts/table.tsx';
import { toast } from '../parts/toast.tsx';
import type { PageProps } from './page-props.ts';

type Row = DataOf<'transactions'>['transactions'][number];

const STATES: Readonly<Record<string, string>> = {
  Ongoing: 'Open',
  PrepareCommit: 'Committing',
  PrepareAbort: 'Aborting',
};

const hrefOf = ({ name }: Row): string => `${link('transactions', { id: name })}#partitions`;
const timeLeft = ({ timeoutMs, ageMs }: Row): string => duration(timeoutMs - ageMs);

const COLUMNS: readonly Column<Row>[] = [
  { title: 'Transactional id', cell: (row) => <Name text={row.name} href={hrefOf(row)} />, sortBy: ({ name }) => name },
  { title: 'State', class: 'm', width: 96, cell: ({ state }) => STATES[state] },
  {
    title: 'Open for',
    class: 'r',
    width: 96,
    cell: ({ ageMs }) => <span class={ageMs > MINUTE_MS ? 'watch-t' : ''}>{duration(ageMs)}</span>,
    sortBy: ({ ageMs }) => ageMs,
  },
  { title: 'Times out in', class: 'r m', width: 104, cell: (row) => row.state === 'Ongoing' && timeLeft(row) },
  { title: 'Partitions', class: 'r m', width: 88, cell: ({ partitions }) => whole(partitions.length) },
  { title: 'Producer id', class: 'r w', width: 150, cell: ({ producerId }) => producerId },
  { title: 'Coordinator', class: 'w', width: 112, cell: ({ coordinator }) => <Pennant id={coordinator} /> },
  {
    title: '',
    class: 'r',
    width: 64,
    cell: (row) =>
      row.state === 'Ongoing' && (
        <ChangeButton class="l" aria-label={`Abort ${row.name}`} opens={<Abort {...row} />}>
          Abort…
        </ChangeButton>
      ),
  },
];

const STARTS: readonly Column<AnswerOf<'transactionStarts'>[number]>[] = [
  { title: 'Topic', cell: ({ topic }) => <Name text={topic} /> },
  { title: 'Partition', class: 'r', width: 72, cell: ({ partition }) => partition },
  {
    title: 'First record',
    class: 'r',
    width: 150,
    cell: (row) =>
      typeof row.start === 'number' ? (
        <a href={recordLink(row, row.start)}>offset {whole(row.start)}</a>
      ) : (
        <span class="calm">{row.start === null ? 'none yet' : 'unknown'}</span>
      ),
  },
  {
    title: 'Offsets held back',
    class: 'r m',
    width: 150,
    cell: ({ start, end = 0 }) => typeof start === 'number' && whole(Math.max(1, end - start)),
  },
];

export function Transactions({ data: { transactions, isComplete, atMs }, query }: PageProps<'transactions'>) {
  const [oldest] = transactions;
  const picked = transactions.find(({ name }) => name === query.id) ?? oldest;
  return (
    <>
      <Head
        title="Transactions"
        facts={oldest ? [`${whole(transactions.length)} open`, `the oldest for ${duration(oldest.ageMs)}`] : []}
      />
      {!isComplete && <p class="partial">A coordinator did not respond, so transactions can be stale or missing.</p>}
      {picked === undefined ? (
        <Empty title="No open transaction was found">
          <p>
            An open transaction makes read_committed consumers of its partitions wait. This page lists those that you
            have permission to describe.
          </p>
          <Command words={['transactions', 'list']} />
        </Empty>
      ) : (
        <>
          <Filtered rows={transactions} noun="transaction">
            {(rows) => (
              <Table
                columns={COLUMNS}
                rows={rows}
                keyOf={({ name }) => name}
                href={hrefOf}
                isPicked={(row) => row === picked}
              />
            )}
          </Filtered>
          <Partitions row={picked} version={atMs} />
        </>
      )}
    </>
  );
}

function Partitions({ row: { name, partitions }, version }: { row: Row; version: number }) {
  const { answer: starts = [], error } = useAnswer('transactionStarts', { id: name }, version);
  const others = starts.length > 0 ? partitions.length - starts.length : 0;
  return (
    <div id="partitions" tabIndex={-1}>
      <Section title="Partitions" aside={<Name text={name} />}>
        <Refusal text={error} />
        <Table columns={STARTS} rows={starts} keyOf={({ topic, partition }) => `${topic} ${partition}`} />
        <p class="note">
          {others > 0 && `It has ${counted(others, 'more partition')}. `}
          Until it ends, read_committed consumers get nothing from its first record on, even from other producers.
        </p>
      </Section>
    </div>
  );
}

function Abort(row: Row) {
  const { name: id, startedMs, partitions } = row;
  return (
    <Dialog
      isRisky
      title={
        <>
          Abort the transaction of <code>{id}</code>?
        </>
      }
      confirm="Abort the transaction"
      submit={() => call('abortTransaction', { id, startedMs }).then(toast)}
    >
      <p>This cannot be undone.</p>
      <Effects
        of={{
          'Its records are discarded in': listed(partitions) || 'no partition that you may see',
          'Its producer': 'must be restarted',
          'Otherwise it times out in': timeLeft(row),
        }}
      />
      <Command words={['transactions', 'abort', { operand: id }, '--execute']} />
    </Dialog>
  );
}
