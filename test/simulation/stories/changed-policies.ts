/** A topic cannot be compacted and tiered at once, but it can be one after the other. Odd seeds are compacted first. */
import { ErrorCode } from '../../../src/kafka-protocol/error-codes.ts';
import { fetchApi } from '../../../src/kafka-protocol/messages/fetch.ts';
import { encodeRecordBatch, type LogRecord } from '../../../src/kafka-protocol/records.ts';
import { recordsIn } from '../cluster/combined/keyed-history.ts';
import { Violation } from '../raft-oracle.ts';
import { formBackedUpCluster } from './backed-up-stage.ts';
import type { StoryCluster } from './story-cluster.ts';

const TOPIC = 'orders';
const STEP_MS = 60_000;
const COMPACTED = { 'cleanup.policy': 'compact', 'min.cleanable.dirty.ratio': '0.01', 'delete.retention.ms': '500' };
const TIERED = { 'remote.storage.enable': 'true', 'local.retention.bytes': '1000' };

export async function changedPolicies(seed: number): Promise<void> {
  const { cluster } = await formBackedUpCluster(seed, { 'log.cleaner.backoff.ms': '300' });
  await cluster.createTopic(TOPIC, [{ name: 'segment.bytes', value: '10000' }]);
  await (seed % 2 === 1 ? compactedThenTiered(cluster) : tieredThenCompacted(cluster));
}

async function compactedThenTiered(cluster: StoryCluster): Promise<void> {
  await cluster.configure(TOPIC, COMPACTED);
  await write(cluster, new Array<string>(20).fill('overwritten'));
  await write(cluster, keys('early', 50));
  await cluster.time.runFor(3_000);
  await cluster.configure(TOPIC, { 'cleanup.policy': 'delete' });
  await write(cluster, keys('late', 60));
  const offsets = (await readAll(cluster)).map(({ offset }) => offset);
  await cluster.configure(TOPIC, TIERED);
  await cluster.until(
    () => cluster.machinesOf(TOPIC).every(({ log }) => log.localStartOffset > 100),
    STEP_MS,
    'The records stay on the disks',
  );
  // Backwards, so that the broker remembers no position and has to use the index.
  for (const offset of offsets.toReversed()) {
    const [first] = await fetch(cluster, offset);
    if (first?.offset !== offset) throw new Violation(`A fetch at offset ${offset} begins at ${first?.offset}`);
  }
}

async function tieredThenCompacted(cluster: StoryCluster): Promise<void> {
  await cluster.configure(TOPIC, TIERED);
  await write(cluster, ['deleted', ...keys('other', 60)]);
  await cluster.time.runFor(3_000);
  await cluster.configure(TOPIC, { 'remote.storage.enable': 'false', 'remote.log.delete.on.disable': 'true' });
  await cluster.configure(TOPIC, { ...COMPACTED, 'remote.log.delete.on.disable': 'false' });
  await write(cluster, ['deleted'], null);
  await write(cluster, keys('other', 60));
  await cluster.time.runFor(10_000);
  const last = (await readAll(cluster)).findLast(({ key }) => Buffer.from(key!).toString() === 'deleted');
  if (last?.value) throw new Violation(`A deleted key has the value of offset ${last.offset} again`);
}

function keys(prefix: string, count: number): string[] {
  return Array.from({ length: count }, (_, index) => `${prefix} ${index}`);
}

async function write(
  cluster: StoryCluster,
  names: readonly string[],
  value: Buffer | null = Buffer.alloc(400),
): Promise<void> {
  for (const name of names) {
    const batch = encodeRecordBatch([{ timestamp: cluster.time.wallMs(), key: Buffer.from(name), value }]);
    await cluster.appendBatch(TOPIC, batch, STEP_MS, 'A record is not acknowledged');
  }
}

async function readAll(cluster: StoryCluster): Promise<LogRecord[]> {
  const { startOffset, endOffset } = cluster.machinesOf(TOPIC)[0]!.log;
  const records: LogRecord[] = [];
  for (let next = startOffset; next < endOffset; next = records.at(-1)!.offset + 1) {
    records.push(...(await fetch(cluster, next)));
  }
  return records;
}

function fetch(cluster: StoryCluster, fetchOffset: number): Promise<LogRecord[]> {
  const topics = [{ topic: TOPIC, partitions: [{ partition: 0, fetchOffset, partitionMaxBytes: 5_000 }] }];
  const request = { maxWaitMs: 500, minBytes: 1, maxBytes: 5_000, topics, forgottenTopicsData: [] };
  const attempt = async (): Promise<LogRecord[] | undefined> => {
    const leader = cluster.leaderOf(TOPIC);
    const connection = leader && (await cluster.client.connect(leader.port));
    const answer = await connection?.request(fetchApi, 11, request, STEP_MS);
    connection?.close();
    const { errorCode, records } = answer?.responses[0]?.partitions[0] ?? {};
    return errorCode === ErrorCode.NONE && records?.length ? recordsIn(records) : undefined;
  };
  return cluster.retry(attempt, STEP_MS, `Offset ${fetchOffset} cannot be fetched`);
}
