/**
 * A cluster is lost after a backup in which a group's committed offset is past the log end. Much later another cluster
 * restores it, during crashes and bucket outages. It must have every record at its offset, accept new ones, and give
 * the group a valid offset. A consumer reads everything before the brokers have finished copying.
 */

import { storedNextOffset, storedSizeBytes } from '../../../src/broker/partition/log/stored-batch.ts';
import { decodePartitionState, type PartitionState } from '../../../src/broker/partition/partition-checkpoint.ts';
import { restoreApi } from '../../../src/kafka-protocol/command-api.ts';
import { ErrorCode } from '../../../src/kafka-protocol/error-codes.ts';
import { fetchApi } from '../../../src/kafka-protocol/messages/fetch.ts';
import { offsetCommitApi } from '../../../src/kafka-protocol/messages/offset-commit.ts';
import { ConsumerOffsetsExtension } from '../../../src/modules/groups/consumer-offsets-extension.ts';
import { MapObjectStore } from '../../fakes/map-object-store.ts';
import { contentOf, type PartitionContent, writeBackup } from '../../support/write-backup.ts';
import { confirmRetention } from '../cluster/confirm-retention.ts';
import { imageOf } from '../cluster/node-image.ts';
import type { SimulatedNode } from '../cluster/simulated-node.ts';
import { RoutedConnection } from '../cluster/virtual-client.ts';
import { Violation } from '../raft-oracle.ts';
import { StoryCluster } from './story-cluster.ts';

const TOPIC = 'orders';
const GROUP = 'group';
const STEP_MS = 60_000;
const RETENTION_MS = 30_000;
const AGE_MS = 2 * RETENTION_MS;
const CHECKPOINT_DELAY_MS = 5_000;
const ANSWER_MS = 10_000;

export async function restoredCluster(seed: number): Promise<void> {
  const store = new MapObjectStore('s3://backups');
  const lost = await backUp(new StoryCluster(seed), store);
  const cluster = new StoryCluster(seed + 1, [1, 1, 1], { 'log.retention.check.interval.ms': '500' });
  const { nodes, random, backups, time } = cluster;
  for (const [key, { content }] of store.objects) backups.change(key, content);
  await cluster.form();
  await time.runFor(AGE_MS);
  for (const node of nodes) delayCheckpoints(cluster, node);

  await cluster.retry(() => restore(cluster), STEP_MS, 'The restore does not start');
  const read = readEverything(cluster, decodePartitionState(lost.state));
  const isComplete = (): boolean => nodes.every((node) => imageOf(node)?.restored?.isComplete === true);
  for (let faults = random.below(4); faults > 0 && !isComplete(); faults--) {
    backups.faults.unavailable = random.chance(0.3);
    const node = random.pick(nodes);
    node.crash(random, random.chance(0.5));
    await time.runFor(random.below(2_000));
    node.start();
    await time.runFor(random.below(500));
  }
  backups.faults.unavailable = false;
  const batches = await cluster.settle(read, 2 * STEP_MS, 'The restored records cannot be read');
  if (Buffer.compare(batches, lost.batches) !== 0)
    throw new Violation('A consumer gets other records than the lost cluster had');
  await cluster.until(isComplete, 2 * STEP_MS, 'The restore does not end');
  if ([...backups.keys()].some((key) => key.includes('/holds/'))) throw new Violation('The backup is held forever');
  // The cluster must no longer depend on the backup.
  for (const key of [...backups.keys()]) backups.change(key, undefined);
  if (random.chance(0.5)) {
    for (const node of nodes) node.crash(random, true);
    await cluster.form();
  }
  await cluster.step(confirmRetention(cluster.client));
  // Let retention run a few times.
  await time.runFor(5_000);
  for (const node of nodes) await compare(cluster, node, lost);
  cluster.oracle.restored(cluster.groupIdOf(TOPIC)!, decodePartitionState(lost.state).logEndOffset);
  await cluster.append(TOPIC, Buffer.from('new'), STEP_MS, 'A restored partition accepts no record');
}

/** Until the broker restarts, its copied records become durable late, as behind the checkpoints of many other replicas. */
function delayCheckpoints({ time }: StoryCluster, node: SimulatedNode): void {
  const driver = node.driver!;
  const checkpoint = driver.checkpointAgain.bind(driver);
  driver.checkpointAgain = (groupId) => {
    time.after(CHECKPOINT_DELAY_MS, () => node.driver === driver && checkpoint(groupId));
  };
}

/** Returns the topic's contents in the recovery point. */
export async function backUp(cluster: StoryCluster, store: MapObjectStore): Promise<PartitionContent> {
  const { client, random, time } = cluster;
  await cluster.form();
  await cluster.createTopic(TOPIC, [{ name: 'retention.ms', value: `${RETENTION_MS}` }]);
  for (let elections = random.between(2, 3); elections > 0; elections--) {
    await append(cluster, random.between(1, 10));
    const leader = cluster.leaderOf(TOPIC)!;
    leader.crash(random, false);
    leader.start();
    await cluster.until(() => cluster.leaderOf(TOPIC) !== undefined, STEP_MS, 'There is no leader');
  }
  await append(cluster, random.between(1, 10));
  const groupId = cluster.groupIdOf(TOPIC)!;
  const content = await cluster.settle(contentOf(cluster.leaderOf(TOPIC)!.driver!, groupId), STEP_MS, 'No content');
  await append(cluster, 3);
  const offset = decodePartitionState(content.state).logEndOffset + 3;
  const commit = async (): Promise<true | undefined> => {
    const port = await client.coordinatorOf(GROUP);
    const connection = port === undefined ? undefined : await client.connect(port);
    const answer = await connection?.request(
      offsetCommitApi,
      2,
      {
        groupId: GROUP,
        generationIdOrMemberEpoch: -1,
        memberId: '',
        topics: [{ name: TOPIC, partitions: [{ partitionIndex: 0, committedOffset: offset, committedMetadata: '' }] }],
      },
      ANSWER_MS,
    );
    connection?.close();
    return answer?.topics[0]?.partitions[0]?.errorCode === ErrorCode.NONE ? true : undefined;
  };
  await cluster.retry(commit, STEP_MS, 'No offset is committed');
  const written = writeBackup(cluster.leaderOf()!.driver!, {
    store,
    startedMs: time.wallMs(),
    earlier: new Map([[groupId, content]]),
  });
  await cluster.settle(written, STEP_MS, 'No backup');
  return content;
}

async function append(cluster: StoryCluster, count: number): Promise<void> {
  for (let left = count; left > 0; left--) {
    await cluster.append(TOPIC, cluster.random.bytes(2_000), STEP_MS, 'A record is not acknowledged');
  }
}

export async function restore({ client }: StoryCluster): Promise<true | undefined> {
  const options = Buffer.from(JSON.stringify({ from: 's3://backups' }));
  const answer = await client.ask(restoreApi, 0, { command: 'start', options }, ANSWER_MS);
  client.switchBroker();
  if (answer?.errorCode === ErrorCode.INVALID_REQUEST) throw new Violation(`${answer.errorMessage}`);
  if (answer?.errorCode !== ErrorCode.NONE) return undefined;
  return (JSON.parse(Buffer.from(answer.result).toString()) as { isDone: boolean }).isDone || undefined;
}

async function readEverything(
  { client }: StoryCluster,
  { logStartOffset, logEndOffset }: Pick<PartitionState, 'logStartOffset' | 'logEndOffset'>,
): Promise<Buffer> {
  const leader = RoutedConnection.toLeader(client, TOPIC, 0);
  const read: Uint8Array[] = [];
  const poll = async (fetchOffset: number): Promise<Uint8Array | undefined> => {
    const partitions = [{ partition: 0, fetchOffset, partitionMaxBytes: 5_000 }];
    const connection = await leader.get();
    const answer = await connection?.request(
      fetchApi,
      11,
      { maxWaitMs: 50, minBytes: 1, maxBytes: 5_000, topics: [{ topic: TOPIC, partitions }], forgottenTopicsData: [] },
      ANSWER_MS,
    );
    const found = answer?.responses[0]?.partitions[0];
    if (found?.errorCode === ErrorCode.OFFSET_OUT_OF_RANGE)
      throw new Violation(`Offset ${fetchOffset} is out of range`);
    return found?.errorCode === ErrorCode.NONE ? (found.records ?? undefined) : undefined;
  };
  for (let offset = logStartOffset; offset < logEndOffset;) {
    const records = await poll(offset).catch((error: unknown) => {
      if (error instanceof Violation) throw error;
      return undefined;
    });
    if (records === undefined) leader.lose();
    if (records === undefined || records.length === 0) {
      await client.sleep(20);
      continue;
    }
    read.push(records);
    for (let at = 0; at < records.length; at += storedSizeBytes(records, at)) offset = storedNextOffset(records, at);
  }
  leader.close();
  return Buffer.concat(read);
}

async function compare(cluster: StoryCluster, node: SimulatedNode, lost: PartitionContent): Promise<void> {
  const id = node.brokerId;
  const contentAt = (groupId: ReturnType<StoryCluster['groupIdOf']>): Promise<PartitionContent> =>
    cluster.settle(contentOf(node.driver!, groupId!), STEP_MS, 'A replica cannot be read');
  const { state, base, batches } = await contentAt(cluster.groupIdOf(TOPIC));
  const { logStartOffset, logEndOffset } = decodePartitionState(state);
  const before = decodePartitionState(lost.state);
  if (base !== lost.base || logStartOffset !== before.logStartOffset || Buffer.compare(batches, lost.batches) !== 0) {
    throw new Violation(
      `Broker ${id} has offsets ${logStartOffset} to ${logEndOffset}, or others than ${before.logStartOffset} to ${before.logEndOffset}`,
    );
  }
  const extension = new ConsumerOffsetsExtension();
  extension.restoreState(
    decodePartitionState((await contentAt(cluster.groupIdOf('__consumer_offsets'))).state).extension,
  );
  const offset = extension.state.offsets(GROUP).get(TOPIC)?.get(0)?.offset;
  if (offset !== logEndOffset)
    throw new Violation(`The group is at ${offset} on broker ${id}, the log ends at ${logEndOffset}`);
}
