import type { Command } from 'commander';
import { failingIfPartial } from '../../client/admin/partial-list.ts';
import {
  describeProducers,
  describeTransaction,
  fenceProducer,
  type KnownProducer,
  listTransactions,
  type Transaction,
} from '../../client/admin/transactions.ts';
import type { KafkaClient } from '../../client/kafka-client.ts';
import { nameOf, partitionsOf } from '../../client/topic-partition.ts';
import { nodeClock } from '../../node/node-time.ts';
import { counted } from '../../std/counted.ts';
import { addConnectionOptions, type ConnectionOptions, withClient } from '../connection-options.ts';
import { partitionList } from '../option-values.ts';
import { type Column, print, show, table } from '../terminal.ts';

interface Options extends ConnectionOptions {
  readonly json: boolean;
}

export function addTransactionCommands(program: Command): void {
  const transactions = program.command('transactions').description('inspect and abort transactions');
  const command = (name: string, description: string): Command =>
    addConnectionOptions(transactions.command(name).description(description)).option('--json', 'print JSON', false);

  command('list', 'list open and completing transactions, oldest first')
    .option('--all', 'include transactional ids without an open transaction', false)
    .action((options: Options & { all: boolean }) =>
      withClient(options, (client) =>
        failingIfPartial(async (onPartial) => {
          let isWhole = true;
          const found = await listTransactions(client, options.all, (error) => {
            isWhole = false;
            onPartial(error);
          });
          if (found.length > 0 || options.json) show(options, found, TRANSACTIONS);
          else if (isWhole) print(options.all ? 'There are no transactional ids' : 'No transaction is open');
        }),
      ),
    );
  command('describe', 'show a transaction and its partitions')
    .argument('<ID>')
    .action((id: string, options: Options) =>
      withClient(options, async (client) => {
        const transaction = await describeTransaction(client, id);
        print(options.json ? JSON.stringify(transaction) : described(transaction));
      }),
    );
  command('producers', 'list the producers of each partition, and where their open transactions begin')
    .argument('<TOPIC>')
    .option('-p, --partition <N,...>', 'only these partitions', partitionList)
    .action((topic: string, options: Options & { partition?: readonly number[] }) =>
      withClient(options, async (client) => {
        const producers: KnownProducer[] = [];
        for (const place of await partitionsOf(client, topic, options.partition)) {
          producers.push(...(await describeProducers(client, place)));
        }
        show(options, producers, PRODUCERS);
      }),
    );
  command('abort', 'abort an open transaction and fence its producer; a dry run without --execute')
    .argument('<ID>')
    .option('--execute', 'perform the abort', false)
    .action((id: string, options: Options & { execute: boolean }) =>
      withClient(options, (client) => abort(client, id, options)),
    );
}

async function abort(
  client: KafkaClient,
  id: string,
  { execute, json }: { execute: boolean; json: boolean },
): Promise<void> {
  const transaction = await describeTransaction(client, id);
  const { state, startedMs, partitions } = transaction;
  if (startedMs === null) throw new Error(`${id} has no open transaction`);
  if (state !== 'Ongoing') {
    throw new Error(
      `The transaction of ${id} is already decided (${state}). It completes when all its partitions have a quorum: run flotilla doctor`,
    );
  }
  if (execute) await fenceProducer(client, transaction);
  if (json) return print(JSON.stringify({ ...transaction, isDone: execute }));
  const where = counted(partitions.length, 'partition');
  print(`${described(transaction)}\n`);
  if (execute) return print(`Done: the producer of ${id} is fenced, and its uncommitted records are aborted.`);
  print(`Dry run: the records that ${id} wrote to ${where} in this transaction would be permanently discarded.`);
  print('Its producer would be fenced, and would need a restart if it is still running. Add --execute to do it.');
}

function described(transaction: Transaction): string {
  const { partitions } = transaction;
  return (
    table(TRANSACTIONS, [transaction]) +
    (partitions.length === 0 ? '' : `\n\nPartitions: ${partitions.map(nameOf).join(', ')}`)
  );
}

function wholeSeconds(ms: number): string {
  return `${Math.max(0, Math.round(ms / 1000))} s`;
}

const IDENTITY: readonly Column<Transaction | KnownProducer>[] = [
  { title: 'PRODUCER', align: 'right', text: ({ producerId }) => `${producerId}` },
  { title: 'EPOCH', align: 'right', text: ({ producerEpoch }) => `${producerEpoch}` },
];

const TRANSACTIONS: readonly Column<Transaction>[] = [
  { title: 'ID', text: ({ transactionalId }) => transactionalId },
  { title: 'STATE', text: ({ state }) => state },
  {
    title: 'AGE',
    align: 'right',
    text: ({ startedMs }) => (startedMs === null ? '-' : wholeSeconds(nodeClock.wallMs() - startedMs)),
  },
  { title: 'TIME-OUT', align: 'right', text: ({ timeoutMs }) => wholeSeconds(timeoutMs) },
  { title: 'PARTITIONS', align: 'right', text: ({ partitions }) => `${partitions.length}` },
  ...IDENTITY,
  { title: 'COORDINATOR', align: 'right', text: ({ coordinator }) => `${coordinator}` },
];

const PRODUCERS: readonly Column<KnownProducer>[] = [
  { title: 'PARTITION', align: 'right', text: ({ partition }) => `${partition}` },
  ...IDENTITY,
  { title: 'LAST SEQUENCE', align: 'right', text: ({ lastSequence }) => (lastSequence < 0 ? '-' : `${lastSequence}`) },
  { title: 'OPEN FROM OFFSET', align: 'right', text: ({ openOffset }) => `${openOffset ?? '-'}` },
];
