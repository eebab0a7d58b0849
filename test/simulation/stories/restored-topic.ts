/**
 * A deleted topic is restored long after its retention time, during crashes and bucket outages. It must have all its
 * records, and another topic must accept writes throughout.
 */

import { decodePartitionState, decodeProducers } from '../../../src/broker/partition/partition-checkpoint.ts';
import { restoreApi } from '../../../src/kafka-protocol/command-api.ts';
import { ErrorCode } from '../../../src/kafka-protocol/error-codes.ts';
import { MapObjectStore } from '../../fakes/map-object-store.ts';
import { contentOf, writeBackup } from '../../support/write-backup.ts';
import { confirmRetention } from '../cluster/confirm-retention.ts';
import { imageOf } from '../cluster/node-image.ts';
import { Violation } from '../raft-oracle.ts';
import { StoryCluster } from './story-cluster.ts';

const TOPIC = 'orders';
const OTHER = 'payments';
const STEP_MS = 60_000;
const RETENTION_MS = 30_000;
const ANSWER_MS = 10_000;

export async function restoredTopic(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed, [1, 1, 1], { 'log.retention.check.interval.ms': '500' });
  const { nodes, random, backups, time } = cluster;
  await cluster.form();
  for (const topic of [TOPIC, OTHER]) {
    await cluster.createTopic(topic, [{ name: 'retention.ms', value: `${RETENTION_MS}` }]);
  }
  for (let left = random.between(5, 20); left > 0; left--) {
    await cluster.append(TOPIC, random.bytes(2_000), STEP_MS, 'A record is not acknowledged');
  }
  const groupId = cluster.groupIdOf(TOPIC)!;
  const lost = await cluster.settle(contentOf(cluster.leaderOf(TOPIC)!.driver!, groupId), STEP_MS, 'No content');
  const store = new MapObjectStore('s3://backups');
  const written = writeBackup(cluster.leaderOf(TOPIC)!.driver!, { store, startedMs: time.wallMs() });
  await cluster.settle(written, STEP_MS, 'No backup');
  for (const [key, { content }] of store.objects) backups.change(key, content);
  await cluster.deleteTopic(TOPIC);
  await time.runFor(2 * RETENTION_MS);

  await cluster.retry(() => restore(cluster), STEP_MS, 'The restore of the topic does not start');
  const restored = (): string | undefined => imageOf(nodes[0]!)?.topics.get(TOPIC)?.topicId;
  const isComplete = (): boolean =>
    nodes.every((node) => imageOf(node)?.restoredTopics.get(restored() ?? '')?.isComplete === true);
  for (let faults = random.below(4); faults > 0 && !isComplete(); faults--) {
    backups.faults.unavailable = random.chance(0.3);
    const node = random.pick(nodes);
    node.crash(random, random.chance(0.5));
    await cluster.append(OTHER, random.bytes(100), STEP_MS, 'The other topic accepts no records');
    node.start();
    await time.runFor(random.below(500));
  }
  backups.faults.unavailable = false;
  await cluster.until(isComplete, 2 * STEP_MS, 'The restore does not end');
  await cluster.step(confirmRetention(cluster.client));
  // Let retention run a few times.
  await time.runFor(5_000);
  for (const node of nodes) {
    const read = contentOf(node.driver!, cluster.groupIdOf(TOPIC)!);
    const { state, batches } = await cluster.settle(read, STEP_MS, 'A replica cannot be read');
    const { logStartOffset, logEndOffset, producers } = decodePartitionState(state);
    if (Buffer.compare(batches, lost.batches) !== 0 || decodeProducers(producers).count > 0) {
      throw new Violation(
        `Broker ${node.brokerId} has offsets ${logStartOffset} to ${logEndOffset}, or others than before`,
      );
    }
  }
  cluster.oracle.restored(cluster.groupIdOf(TOPIC)!, decodePartitionState(lost.state).logEndOffset);
  await cluster.append(TOPIC, Buffer.from('new'), STEP_MS, 'A restored topic accepts no record');
  if ([...backups.keys()].some((key) => key.includes('/holds/'))) throw new Violation('The backup is held forever');
}

async function restore({ client }: StoryCluster): Promise<true | undefined> {
  const options = Buffer.from(JSON.stringify({ topic: TOPIC, from: 's3://backups' }));
  const answer = await client.ask(restoreApi, 0, { command: 'startTopic', options }, ANSWER_MS);
  client.switchBroker();
  if (answer?.errorCode === ErrorCode.INVALID_REQUEST) throw new Violation(`${answer.errorMessage}`);
  if (answer?.errorCode !== ErrorCode.NONE) return undefined;
  return (JSON.parse(Buffer.from(answer.result).toString()) as { isDone: boolean }).isDone || undefined;
}
