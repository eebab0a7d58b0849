/** `flotilla recover --from-files`: the last resort, which produces the records of bare partition files again. */

import type { ConfigChange } from '../../client/configs.ts';
import { DELAY_MAX, expectDelays } from '../../client/expect-delays.ts';
import type { KafkaClient } from '../../client/kafka-client.ts';
import { appendMissing } from '../../client/operations/append-missing.ts';
import { byName, nameOf, partitionsOf } from '../../client/topic-partition.ts';
import { createTopic } from '../../client/topics.ts';
import { nodeClock } from '../../node/node-time.ts';
import { bareDelays, type DelayedTopic } from '../../offline-commands/bare-delays.ts';
import type { BarePartition } from '../../offline-commands/bare-partitions.ts';
import { counted } from '../../std/counted.ts';
import { BATCH_BYTES_MAX } from '../../std/size-limits.ts';
import { type ConnectionOptions, withClient } from '../connection-options.ts';
import { type Column, print, printable, progress, table } from '../terminal.ts';
import { lossText, offsetsText, unusableText } from './recovery-report.ts';

export interface FromFilesOptions extends ConnectionOptions {
  readonly topic?: readonly string[];
  readonly prefix?: string;
  readonly includeDeleted?: boolean;
  readonly execute?: boolean;
  readonly json?: boolean;
}

/** `copied` is null if the target has other records. */
type Row = Omit<BarePartition, 'records'> & { readonly copied?: number | null };

/** The original configs are unknown, and the defaults could reject records or delete old ones at once. */
const CONFIGS = Object.entries({
  'retention.ms': '-1',
  'retention.bytes': '-1',
  'cleanup.policy': 'delete',
  'message.timestamp.type': 'CreateTime',
  'max.message.bytes': `${BATCH_BYTES_MAX}`,
}).map(([name, value]) => ({ name, value }));

const MONTH_MS = 30 * 86_400_000;

export async function recoverFromFiles(directories: readonly string[], options: FromFilesOptions): Promise<void> {
  const { barePartitions } = await import('../../offline-commands/bare-partitions.ts');
  const { partitions: found, deletedTopics } = await barePartitions(directories, options);
  found.sort(byName);
  const leftOut = `The files of these deleted topics are left out, unless you add --include-deleted: ${printable(deletedTopics.join(', '))}`;
  if (found.length === 0 && deletedTopics.length > 0) throw new Error(leftOut);
  if (found.length === 0)
    throw new Error(`No files of ${options.topic?.join(', ') ?? 'any topic'} are in ${directories.join(', ')}`);
  const delayedTopics = await bareDelays(found, nodeClock.wallMs());
  const outcome = options.execute
    ? await withClient(options, (client) => copyAll(client, found, delayedTopics, options.prefix))
    : undefined;
  const isDone = outcome?.partitions.every(({ copied }) => copied !== null) ?? false;
  if (outcome !== undefined && !isDone) process.exitCode = 1;
  const partitions: readonly Row[] = outcome?.partitions ?? found;
  if (options.json) return print(JSON.stringify({ ...outcome, partitions, deletedTopics, delayedTopics, isDone }));
  print(`${table([...COLUMNS, ...(outcome === undefined ? [] : [COPIED]), DELETED], partitions)}\n`);
  if (deletedTopics.length > 0) print(leftOut);
  for (const each of delayedTopics) print(delayNote(each));
  if (!options.includeDeleted && found.some(({ mayHaveDeleted }) => mayHaveDeleted))
    print(
      'The directories do not record what was deleted from some partitions. Check their copies, and remove such records with flotilla topics trim.',
    );
  if (outcome === undefined)
    print('With --execute, these records are produced to the cluster. Offsets, configs and groups are not kept.');
  else if (isDone)
    print(
      `Done: cluster ${outcome.clusterId} has these records. Topics that were created keep records forever, so set their configs.`,
    );
  else print('Some partitions have other records. Copy their topics under another name with --topic and --prefix.');
}

function delayNote({ topic, scheduled, hasMalformed }: DelayedTopic): string {
  const jobs = counted(scheduled, 'delayed job that is', 'delayed jobs that are');
  const malformed = hasMalformed ? ' Those with a malformed time run at once.' : '';
  return `Topic ${printable(topic)} has ${jobs} not due. The copies of jobs keep their times.${malformed}`;
}

/** A multiple of its default. */
function delayLimit({ delayMs }: DelayedTopic): ConfigChange {
  return { name: DELAY_MAX, value: `${Math.ceil(delayMs / MONTH_MS) * MONTH_MS}` };
}

async function copyAll(
  client: KafkaClient,
  found: readonly BarePartition[],
  delayedTopics: readonly DelayedTopic[],
  prefix = '',
): Promise<{ clusterId: string | null; partitions: Row[] }> {
  const { clusterId, topics } = await client.metadata(null);
  for (const [topic, own] of Map.groupBy(found, (each) => prefix + each.topic)) {
    const { partition: last } = own.at(-1)!;
    const delays = delayedTopics.find((each) => prefix + each.topic === topic);
    if (topics.some(({ name }) => name === topic)) {
      await partitionsOf(client, topic, [last]);
    } else {
      const configs = delays ? [...CONFIGS, delayLimit(delays)] : CONFIGS;
      await createTopic(client, topic, { partitions: last + 1, configs });
    }
    if (delays) await expectDelays(client, topic, delays.delayMs);
  }
  const partitions: Row[] = [];
  for (const each of found) {
    progress(`Copying ${printable(nameOf(each))}`);
    const copied = await appendMissing(
      client,
      { topic: prefix + each.topic, partition: each.partition },
      each.records(),
    );
    partitions.push({ ...each, copied: copied ?? null });
  }
  return { clusterId, partitions };
}

const COLUMNS: readonly Column<Row>[] = [
  { title: 'PARTITION', text: nameOf },
  { title: 'IN THE FILES', text: offsetsText },
  { title: 'MAY BE LOST', text: (row) => lossText({ ...row, lastWriteMs: null }) + unusableText(row) },
];
const DELETED: Column<Row> = {
  title: 'DELETED RECORDS',
  text: ({ mayHaveDeleted }) => (mayHaveDeleted ? 'may reappear' : 'left out'),
};
const COPIED: Column<Row> = {
  title: 'COPIED',
  text: ({ copied }) => (typeof copied === 'number' ? counted(copied, 'record') : 'stopped: it has other records'),
};
