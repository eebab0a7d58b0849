/** An idempotent producer whose batches reach the leader late or out of order. */
import { ErrorCode } from '../../../src/kafka-protocol/error-codes.ts';
import { initProducerIdApi } from '../../../src/kafka-protocol/messages/init-producer-id.ts';
import { produceApi } from '../../../src/kafka-protocol/messages/produce.ts';
import { encodeRecordBatch } from '../../../src/kafka-protocol/records.ts';
import { Violation } from '../raft-oracle.ts';
import { StoryCluster } from './story-cluster.ts';

const TOPIC = 'topic';
const STEP_MS = 20_000;
const ANSWER_MS = 2_000;
const SETTLED_MS = 1_000;

/**
 * A topic is recreated under an idempotent producer, which continues its sequence. The second time, the leader also
 * changes while a batch is in flight to the old one. The next batch reaches the new leader first, and must wait.
 */
export async function pipelinedProducer(seed: number): Promise<void> {
  const { cluster, send, accepted } = await startProducer(seed);
  const { time, random } = cluster;
  await cluster.retry(() => accepted(0), STEP_MS, 'The first batch is not acknowledged');
  await recreate(cluster);
  if ((await cluster.settle(accepted(1), STEP_MS, 'No answer')) !== 0) {
    throw new Violation('The producer cannot continue in the recreated topic');
  }

  await recreate(cluster);
  const first = cluster.leaderOf(TOPIC)!;
  const moved = (): boolean => ![undefined, first].includes(cluster.leaderOf(TOPIC));
  void cluster.replicaOf(first, TOPIC)!.transferLeadership();
  await cluster.until(moved, STEP_MS, 'The leader does not change');
  await time.runFor(random.below(SETTLED_MS));
  const early = await cluster.settle(send(3), STEP_MS, 'No answer');
  if (early !== undefined && early >= 0) throw new Violation('A batch overtook its predecessor');
}

/** A batch is retried after more batches than the leader remembers. It is a duplicate, and not out of order. */
export async function lateRetry(seed: number): Promise<void> {
  const { cluster, send, accepted } = await startProducer(seed);
  for (let sequence = 0; sequence < 10; sequence++) {
    await cluster.retry(() => accepted(sequence), STEP_MS, 'A batch is not acknowledged');
  }
  const outcome = await cluster.step(send(1));
  if (outcome !== -ErrorCode.DUPLICATE_SEQUENCE_NUMBER) throw new Violation(`A late retry has the outcome ${outcome}`);
}

async function startProducer(seed: number) {
  const cluster = new StoryCluster(seed);
  const { time, client } = cluster;
  await cluster.form();
  await cluster.createTopic(TOPIC);
  const ask = async () => {
    const answer = await client.ask(initProducerIdApi, 1, { transactionalId: null, transactionTimeoutMs: 60_000 });
    return answer?.errorCode === ErrorCode.NONE ? answer : undefined;
  };
  const { producerId, producerEpoch } = await cluster.retry(ask, STEP_MS, 'There is no producer id');

  /** One attempt at the leader: the offset, or the error code as a negative number. */
  const send = async (baseSequence: number): Promise<number | undefined> => {
    const value = Buffer.from(`${baseSequence}`);
    const options = { producerId, producerEpoch, baseSequence };
    const records = encodeRecordBatch([{ timestamp: time.wallMs(), value }], options);
    const topicData = [{ name: TOPIC, partitionData: [{ index: 0, records }] }];
    const leader = cluster.leaderOf(TOPIC);
    const connection = leader === undefined ? undefined : await client.connect(leader.port);
    const answer = await connection?.request(produceApi, 7, { acks: -1, timeoutMs: ANSWER_MS, topicData }, ANSWER_MS);
    connection?.close();
    const partition = answer?.responses[0]?.partitionResponses[0];
    return partition?.errorCode === ErrorCode.NONE ? partition.baseOffset : -(partition?.errorCode ?? 0) || undefined;
  };
  const accepted = async (baseSequence: number): Promise<number | undefined> => {
    const outcome = await send(baseSequence);
    return outcome === undefined || outcome < 0 ? undefined : outcome;
  };
  return { cluster, send, accepted };
}

async function recreate(cluster: StoryCluster): Promise<void> {
  await cluster.deleteTopic(TOPIC);
  await cluster.createTopic(TOPIC);
  await cluster.time.runFor(SETTLED_MS);
}
