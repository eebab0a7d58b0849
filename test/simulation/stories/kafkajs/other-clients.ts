/** Clients that differ from kafkajs in a single respect get true leaders, error 6 and error 45. */
import { gzipSync } from 'node:zlib';
import { ErrorCode } from '../../../../src/kafka-protocol/error-codes.ts';
import { initProducerIdApi } from '../../../../src/kafka-protocol/messages/init-producer-id.ts';
import { metadataApi } from '../../../../src/kafka-protocol/messages/metadata.ts';
import { produceApi } from '../../../../src/kafka-protocol/messages/produce.ts';
import { createTopic, exemptClients } from '../../cluster/kafkajs/kafkajs-admin.ts';
import { Violation } from '../../raft-oracle.ts';
import { StoryCluster } from '../story-cluster.ts';
import { STEP_MS } from './kafkajs-stage.ts';
import { expectCode, type Identity, WireClient } from './wire-client.ts';

const GZIP = { codec: 1, compress: (bytes: Uint8Array) => gzipSync(bytes) };
const TOPIC = 'spread';
const SETTLED_MS = 2_000;
const OTHER_API_VERSIONS = [0, 1, 3, 4];
const { NONE, NOT_LEADER_OR_FOLLOWER, OUT_OF_ORDER_SEQUENCE_NUMBER } = ErrorCode;

export async function otherClients(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed, undefined, { 'auto.leader.rebalance.enable': 'false' });
  const { client, time } = cluster;
  await cluster.form();
  const shape = { partitions: 6, replicationFactor: 3, configs: {} };
  await cluster.retry(async () => (await createTopic(client, TOPIC, shape)) || undefined, STEP_MS, 'No topic');
  await cluster.retry(async () => (await exemptClients(client, 'ui,tool-*')) || undefined, STEP_MS, 'No exemption');
  await time.runFor(SETTLED_MS);
  await checkMetadata(cluster);
  await checkForwarding(cluster);
  await checkSequences(cluster);
  await checkSarama(cluster);
  await checkKafkaPython(cluster);
  await checkOldSequence(cluster);
  await checkEmptyProduce(cluster);
}

async function checkMetadata(cluster: StoryCluster): Promise<void> {
  const node = cluster.random.pick(cluster.nodes);
  const leaders = async (identity: Identity, version: number): Promise<number[]> => {
    const request = { topics: [{ name: TOPIC }], allowAutoTopicCreation: false };
    const { topics } = await new WireClient(cluster, node, identity).request(metadataApi, version, request);
    return topics[0]!.partitions.map(({ leaderId }) => leaderId);
  };
  const truth = await leaders({ apiVersions: 3 }, 12);
  if (new Set(truth).size === 1) throw new Violation('One broker leads all partitions');
  const others: [Identity, number][] = [
    ...OTHER_API_VERSIONS.map((apiVersions): [Identity, number] => [{ apiVersions }, 6]),
    [{ apiVersions: 2 }, 5],
    [{ apiVersions: 2 }, 7],
    [{ apiVersions: 2, clientId: 'ui' }, 6],
    [{ clientId: 'tool-7' }, 6],
  ];
  for (const [identity, version] of others) {
    if (`${await leaders(identity, version)}` === `${truth}`) continue;
    throw new Violation(`Metadata v${version} hides the true leaders from ${JSON.stringify(identity)}`);
  }
  for (const identity of [{}, { apiVersions: 2 }, { clientId: 'ui-2' }]) {
    if (new Set(await leaders(identity, 6)).size === 1) continue;
    throw new Violation(`Metadata v6 names no gateway to ${JSON.stringify(identity)}`);
  }
}

async function checkForwarding(cluster: StoryCluster): Promise<void> {
  const follower = cluster.random.pick(cluster.nodes.filter((node) => node !== cluster.leaderOf(TOPIC)));
  const expectAll = async (identity: Identity, expected: number): Promise<void> => {
    const client = new WireClient(cluster, follower, identity);
    const who = `${JSON.stringify(identity)} at a follower`;
    expectCode(`Produce of ${who}`, await client.produce(TOPIC, 'value'), expected);
    expectCode(`Fetch of ${who}`, await client.fetch(TOPIC), expected);
    expectCode(`ListOffsets of ${who}`, await client.listEnd(TOPIC), expected);
    expectCode(`DeleteRecords of ${who}`, await client.deleteRecords(TOPIC, 0), expected);
  };
  for (const apiVersions of OTHER_API_VERSIONS) await expectAll({ apiVersions }, NOT_LEADER_OR_FOLLOWER);
  // An exempt client may still have metadata that names a gateway.
  for (const identity of [{}, { apiVersions: 2 }, { clientId: 'ui' }]) await expectAll(identity, NONE);
}

/** After a response, kafkajs would count the broker as done, and skip it when a retry has records for it. */
async function checkEmptyProduce(cluster: StoryCluster): Promise<void> {
  const node = cluster.random.pick(cluster.nodes);
  const request = { acks: -1, timeoutMs: 30_000, topicData: [] };
  await new WireClient(cluster, node, { apiVersions: 3 }).request(produceApi, 7, request);
  const response = await new WireClient(cluster, node).requestOrClose(produceApi, 7, request);
  if (response !== undefined) throw new Violation('kafkajs gets a response to a Produce without partitions');
  const { responses } = await new WireClient(cluster, node).request(produceApi, 7, { ...request, timeoutMs: 5_000 });
  const errorCode = responses[0]?.partitionResponses[0]?.errorCode;
  expectCode("An empty Produce that may be sarama's", { errorCode }, NOT_LEADER_OR_FOLLOWER);
}

async function checkSequences(cluster: StoryCluster): Promise<void> {
  const leader = cluster.leaderOf(TOPIC)!;
  const follower = cluster.nodes.find((node) => node !== leader)!;
  const cases = [
    { node: leader, apiVersions: 3, version: 7, leaderEpoch: 0, expected: OUT_OF_ORDER_SEQUENCE_NUMBER },
    ...[leader, follower].flatMap((node) => [
      { node, apiVersions: 2, version: 7, leaderEpoch: -1, expected: OUT_OF_ORDER_SEQUENCE_NUMBER },
      { node, apiVersions: 2, version: 6, leaderEpoch: 0, expected: OUT_OF_ORDER_SEQUENCE_NUMBER },
      { node, apiVersions: 2, version: 7, leaderEpoch: 0, expected: NONE },
    ]),
  ];
  for (const { node, apiVersions, version, leaderEpoch, expected } of cases) {
    const client = new WireClient(cluster, node, { apiVersions });
    const batch = { ...(await client.newProducer()), leaderEpoch };
    const what = `Produce v${version} with leader epoch ${leaderEpoch} after ApiVersions v${apiVersions}`;
    expectCode(what, await client.produce(TOPIC, 'first', { ...batch, baseSequence: 0 }, version), NONE);
    expectCode(
      `A gap in ${what}`,
      await client.produce(TOPIC, 'late', { ...batch, baseSequence: 5 }, version),
      expected,
    );
  }
}

/** Sarama and kafkajs share an address and a client id. Each request has a new connection to a random broker. */
async function checkSarama(cluster: StoryCluster): Promise<void> {
  const cases = [
    { name: 'sarama 2.1', version: 1, initTimeoutMs: 0, produceTimeoutMs: 10_000, isKafkajs: false },
    { name: 'sarama with a timeout', version: 1, initTimeoutMs: 0, produceTimeoutMs: 5_000, isKafkajs: false },
    { name: 'sarama 2.4', version: 2, initTimeoutMs: 0, produceTimeoutMs: 30_000, isKafkajs: false },
    { name: 'kafkajs with a timeout', version: 1, initTimeoutMs: 60_000, produceTimeoutMs: 10_000, isKafkajs: true },
    {
      name: 'kafkajs with no transactionTimeout',
      version: 1,
      initTimeoutMs: 0,
      produceTimeoutMs: 30_000,
      isKafkajs: true,
    },
  ];
  for (const clientId of ['orders', 'ui']) {
    for (const { name, version, initTimeoutMs, produceTimeoutMs, isKafkajs } of cases) {
      const client = (): WireClient =>
        new WireClient(cluster, cluster.random.pick(cluster.nodes), { clientId, produceTimeoutMs });
      const batch = { ...(await client().newProducer(initTimeoutMs, version)), baseSequence: 0 };
      const first = await client().produce(TOPIC, 'first', batch);
      const retry = await client().produce(TOPIC, 'first', { ...batch, ...(isKafkajs ? {} : { compression: GZIP }) });
      for (const response of [first, retry]) expectCode(name, response, NONE);
      if (retry.baseOffset !== first.baseOffset) throw new Violation(`A retry of ${name} is stored again`);
      const second = await client().produce(TOPIC, 'other bytes', batch);
      expectCode(
        `New records of ${name} with a used sequence`,
        second,
        isKafkajs ? NONE : OUT_OF_ORDER_SEQUENCE_NUMBER,
      );
      if (second.baseOffset === first.baseOffset) throw new Violation(`New records of ${name} are taken for a retry`);
    }
  }
}

/** Only the Metadata request before its InitProducerId differs from kafkajs's. */
async function checkKafkaPython(cluster: StoryCluster): Promise<void> {
  const client = (): WireClient => new WireClient(cluster, cluster.random.pick(cluster.nodes));
  const start = async () => {
    const connection = await client().connect();
    await connection.request(metadataApi, 7, { topics: [], allowAutoTopicCreation: false });
    return connection.request(initProducerIdApi, 1, { transactionalId: null, transactionTimeoutMs: 60_000 });
  };
  const { producerId, producerEpoch } = await cluster.settle(start(), STEP_MS, 'No producer id');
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
