/** Producers whose Produce requests equal those of kafkajs get Kafka's sequence rules, and kafkajs keeps its own. */
import { gzipSync } from 'node:zlib';
import { ErrorCode } from '../../../../src/kafka-protocol/error-codes.ts';
import { initProducerIdApi } from '../../../../src/kafka-protocol/messages/init-producer-id.ts';
import { metadataApi } from '../../../../src/kafka-protocol/messages/metadata.ts';
import { produceApi } from '../../../../src/kafka-protocol/messages/produce.ts';
import type { SimulatedNode } from '../../cluster/simulated-node.ts';
import { Violation } from '../../raft-oracle.ts';
import { StoryCluster } from '../story-cluster.ts';
import { STEP_MS } from './kafkajs-stage.ts';
import { expectCode, WireClient } from './wire-client.ts';

const GZIP = { codec: 1, compress: (bytes: Uint8Array) => gzipSync(bytes) };
const TOPIC = 'orders';
const LATER_MS = 6_000;
const METADATA_AGE_MS_MAX = 300_000;
const { NONE, OUT_OF_ORDER_SEQUENCE_NUMBER } = ErrorCode;

const METADATA = {
  kafkajs: { version: 6, topics: null },
  runningKafkajs: { version: 6, topics: [{ name: TOPIC }] },
  sarama: { version: 7, topics: null },
};

/** `before` has the Metadata requests with the producer's client id, and what happens to the broker that gets them. */
const CASES = [
  { name: 'sarama 2.1', before: ['sarama'], isKafkajs: false },
  { name: 'sarama 2.4', before: [], initVersion: 2, isKafkajs: false },
  { name: 'sarama without Metadata.Full', before: [], isKafkajs: false },
  { name: 'sarama after kafkajs', before: ['kafkajs', 'waitLong', 'sarama', 'runningKafkajs'], isKafkajs: false },
  { name: 'sarama beside a frozen broker', before: ['sarama', 'freezeAnother'], isKafkajs: false },
  { name: 'kafkajs', before: [], initTimeoutMs: 60_000, isKafkajs: true },
  { name: 'kafkajs with no transactionTimeout', before: ['kafkajs'], isKafkajs: true },
  { name: 'such a kafkajs after sarama', before: ['sarama', 'wait', 'kafkajs'], isKafkajs: true },
  { name: 'such a kafkajs that connects again', before: ['kafkajs', 'wait', 'sarama'], isKafkajs: true },
  { name: 'such a kafkajs whose seed broker froze', before: ['kafkajs', 'freeze'], isKafkajs: true },
  { name: 'such a kafkajs whose seed broker restarted', before: ['kafkajs', 'restart'], isKafkajs: true },
  { name: 'sarama after that restart', before: ['sarama'], isKafkajs: false },
  { name: 'sarama without Metadata.Full after a restart', before: ['restart'], isKafkajs: false },
  { name: 'sarama without Metadata.Full while a broker is down', before: ['killAnother'], isKafkajs: false },
  { name: 'such a kafkajs while a broker is down', before: ['killAnother', 'wait', 'kafkajs'], isKafkajs: true },
  { name: 'such a kafkajs whose seed broker is down', before: ['kafkajs', 'kill'], isKafkajs: true },
] as const;

export async function lookalikeProducers(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed);
  await cluster.form();
  await cluster.createTopic(TOPIC);
  await cluster.append(TOPIC, Buffer.from('ready'), STEP_MS, 'No leader');
  await cluster.time.runFor(METADATA_AGE_MS_MAX);
  for (const [index, each] of CASES.entries()) await checkRules(cluster, `service-${index}`, each);
  await checkKafkaPython(cluster);
  await checkOldSequence(cluster);
}

async function checkRules(cluster: StoryCluster, clientId: string, each: (typeof CASES)[number]): Promise<void> {
  const { name, isKafkajs } = each;
  const producer = await startProducer(cluster, clientId, each);
  for (const [baseSequence, produceTimeoutMs] of [5_000, 10_000, 30_000].entries()) {
    const client = () => new WireClient(cluster, cluster.random.pick(cluster.nodes), { clientId, produceTimeoutMs });
    const batch = { ...producer, baseSequence };
    const first = await client().produce(TOPIC, 'first', batch);
    const retry = await client().produce(TOPIC, 'first', { ...batch, ...(isKafkajs ? {} : { compression: GZIP }) });
    for (const response of [first, retry]) expectCode(name, response, NONE);
    if (retry.baseOffset !== first.baseOffset) throw new Violation(`A retry of ${name} is stored again`);
    const second = await client().produce(TOPIC, 'other bytes', batch);
    expectCode(`New records of ${name} with a used sequence`, second, isKafkajs ? NONE : OUT_OF_ORDER_SEQUENCE_NUMBER);
    if (second.baseOffset === first.baseOffset) throw new Violation(`New records of ${name} are taken for a retry`);
  }
}

/** Its InitProducerId is the first request on a connection to the controller, which has not seen its Metadata. */
async function startProducer(cluster: StoryCluster, clientId: string, each: (typeof CASES)[number]) {
  const controller = await cluster.retry(async () => cluster.controller, STEP_MS, 'No controller');
  const [seedBroker, another] = cluster.nodes.filter((node) => node !== controller);
  for (const step of each.before) {
    if (step === 'wait') await cluster.time.runFor(LATER_MS);
    else if (step === 'waitLong') await cluster.time.runFor(METADATA_AGE_MS_MAX);
    else if (step === 'freeze') seedBroker!.pause();
    else if (step === 'freezeAnother') another!.pause();
    else if (step === 'kill') seedBroker!.crash(cluster.random, false);
    else if (step === 'killAnother') another!.crash(cluster.random, false);
    else if (step === 'restart') await restart(cluster, seedBroker!);
    else {
      const { version, topics } = METADATA[step];
      const request = { topics, allowAutoTopicCreation: false };
      await new WireClient(cluster, seedBroker!, { clientId }).request(metadataApi, version, request);
    }
  }
  const { initTimeoutMs, initVersion } = { initTimeoutMs: 0, initVersion: 1, ...each };
  const producer = await new WireClient(cluster, controller, { clientId }).newProducer(initTimeoutMs, initVersion);
  for (const node of cluster.nodes) if (node.state === 'paused') node.resume();
  for (const node of cluster.nodes) if (node.state === 'down') await start(cluster, node);
  await cluster.time.runFor(LATER_MS);
  return producer;
}

async function restart(cluster: StoryCluster, node: SimulatedNode): Promise<void> {
  node.crash(cluster.random, false);
  await start(cluster, node);
}

async function start(cluster: StoryCluster, node: SimulatedNode): Promise<void> {
  node.start();
  await cluster.until(() => node.isReady, STEP_MS, `Broker ${node.brokerId} does not start`);
  await cluster.time.runFor(LATER_MS);
}

/** Only the Metadata request before its InitProducerId differs from kafkajs's. */
async function checkKafkaPython(cluster: StoryCluster): Promise<void> {
  const client = (): WireClient => new WireClient(cluster, cluster.random.pick(cluster.nodes));
  const init = async () => {
    const connection = await client().connect();
    await connection.request(metadataApi, 7, { topics: [], allowAutoTopicCreation: false });
    return connection.request(initProducerIdApi, 1, { transactionalId: null, transactionTimeoutMs: 60_000 });
  };
  const { producerId, producerEpoch } = await cluster.settle(init(), STEP_MS, 'No producer id');
  const batch = { producerId, producerEpoch, baseSequence: 0 };
  expectCode('kafka-python', await client().produce(TOPIC, 'first', batch), NONE);
  const reused = await client().produce(TOPIC, 'other bytes', batch);
  expectCode('New records of kafka-python with a used sequence', reused, OUT_OF_ORDER_SEQUENCE_NUMBER);
}

/** Sarama takes DUPLICATE_SEQUENCE_NUMBER for success, also for new records that it has not numbered. */
async function checkOldSequence(cluster: StoryCluster): Promise<void> {
  const client = new WireClient(cluster, cluster.random.pick(cluster.nodes), { clientId: 'sarama' });
  const producer = await client.newProducer(0);
  for (let baseSequence = 0; baseSequence < 6; baseSequence++)
    await client.produce(TOPIC, 'old', { ...producer, baseSequence });
  const response = await client.produce(TOPIC, 'new', { ...producer, baseSequence: 0 });
  expectCode('An old sequence of sarama', response, OUT_OF_ORDER_SEQUENCE_NUMBER);
  const connection = await cluster.settle(client.connect(), STEP_MS, 'No connection');
  for (const expected of [NONE, OUT_OF_ORDER_SEQUENCE_NUMBER]) {
    const request = client.produceRequest(TOPIC, 'equal', { ...producer, baseSequence: 6 });
    const { responses } = await cluster.settle(connection.request(produceApi, 7, request), STEP_MS, 'No response');
    expectCode('A sequence that sarama uses twice', responses[0]!.partitionResponses[0]!, expected);
  }
}
