/**
 * A pipelining idempotent producer, transactional producers and kafkajs write to topics whose compression.type keeps
 * changing, while leaders move or die and recompression threads fail. Every record is stored once, and in order.
 */
import { Codec } from '../../../../src/kafka-protocol/compression.ts';
import { ErrorCode } from '../../../../src/kafka-protocol/error-codes.ts';
import { LedgerReader } from '../../cluster/transactions/ledger-reader.ts';
import { TRANSACTIONAL } from '../../cluster/transactions/transactional-topic.ts';
import { Violation } from '../../raft-oracle.ts';
import { EXACTLY_ONCE, judgeKafkajs, sendsResolve, startKafkajs } from '../kafkajs/kafkajs-stage.ts';
import { StoryCluster } from '../story-cluster.ts';
import { startTransactions, TRANSACTION_PROPERTIES } from '../transaction-stage.ts';
import { batchOf, newProducer, send } from './codec-batches.ts';

const TOPIC = 'pipelined';
const TYPES = ['snappy', 'lz4', 'uncompressed', 'producer'];
const ROUNDS = 3;
const IN_FLIGHT = 5;
const PACE_MS = 150;

export async function switchedCodecs(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed, undefined, { ...TRANSACTION_PROPERTIES, 'compression.type': 'lz4' });
  const { random, nodes, time } = cluster;
  const sender = { ...EXACTLY_ONCE, count: 1, isCompressed: random.chance(0.5) } as const;
  const kafkajs = await startKafkajs(cluster, 3, { senders: [sender], partitions: 2, lostResponses: 0.15 });
  await cluster.createTopic(TOPIC);
  const transactions = startTransactions(cluster, {});
  await cluster.until(() => cluster.leaderOf(TRANSACTIONAL) !== undefined, 30_000, 'There is no transactional topic');
  let isRunning = true;
  const produced = pipeline(cluster, () => isRunning);
  produced.catch((error: unknown) => cluster.fail(error));
  const topics = [TOPIC, TRANSACTIONAL, ...kafkajs.topics];
  for (const [round, type] of random.shuffle(TYPES).slice(0, ROUNDS).entries()) {
    for (const { recompressionThread } of nodes) recompressionThread!.deathRate = 0.1;
    const leader = cluster.leaderOf(random.pick(topics)) ?? random.pick(nodes);
    // Its batches are retried after the switch.
    const resume = leader.recompressionThread!.stall();
    await time.runFor(random.below(200));
    for (const topic of topics) await cluster.configure(topic, { 'compression.type': type });
    if (round % 2 === 0) {
      await cluster.moveLeader(TOPIC, random.pick(nodes));
      resume();
    } else {
      resume();
      await time.runFor(random.below(10));
      leader.crash(random, true);
      leader.start();
    }
    await cluster.until(() => leader.state === 'running', 30_000, `Broker ${leader.brokerId} does not start`);
    await sendsResolve(cluster, kafkajs, 1);
  }
  isRunning = false;
  const count = await cluster.step(produced);
  await cluster.step(transactions.stop());
  await judgeKafkajs(cluster, kafkajs);
  await cluster.step(transactions.readLast());
  const reader = new LedgerReader({ client: cluster.client, topic: TOPIC, partition: 0, fetchBytes: [100_000] });
  const values = (await cluster.step(reader.readToEnd())).map(({ value }) => value);
  if (values.length !== count || values.some((value, at) => value !== at)) {
    throw new Violation(`${count} records were acknowledged in order, but the topic has [${values}]`);
  }
  await time.runFor(100);
  const pools = nodes.flatMap((node) => node.memoryPools());
  if (pools.some(({ name, usedBytes }) => name === 'recompressed' && usedBytes !== 0)) {
    throw new Violation('An idle broker holds memory for recompressed batches');
  }
}

/** Like Kafka's clients, it sends all unacknowledged batches again after an error. Resolves with their count. */
async function pipeline(cluster: StoryCluster, isRunning: () => boolean): Promise<number> {
  const { client } = cluster;
  const random = cluster.random.fork();
  const producer = await newProducer(cluster);
  const open: Uint8Array[] = [];
  let acknowledged = 0;
  while (isRunning() || open.length > 0) {
    await client.sleep(PACE_MS);
    for (let next = acknowledged + open.length; isRunning() && open.length < IN_FLIGHT; next++) {
      const codec = random.pick([Codec.none, Codec.snappy, Codec.lz4]);
      open.push(batchOf(next, codec, { ...producer, baseSequence: next }, random.below(300)));
    }
    const leader = cluster.leaderOf(TOPIC);
    const connection = leader && (await client.connect(leader.port));
    if (connection === undefined) continue;
    const results = await Promise.all(open.map((batch) => send(connection, TOPIC, batch)));
    connection.close();
    if (results[0]?.errorCode === ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER) {
      throw new Violation(`The oldest batch in flight, ${acknowledged}, is out of order`);
    }
    for (const { errorCode, baseOffset } of results) {
      if (errorCode !== ErrorCode.NONE) break;
      if (baseOffset !== acknowledged) throw new Violation(`Batch ${acknowledged} gets offset ${baseOffset}`);
      acknowledged++;
      open.shift();
    }
  }
  return acknowledged;
}
