/** Clients that differ from kafkajs in a single respect get true leaders, error 6 and error 45. */
import { ErrorCode } from '../../../../src/kafka-protocol/error-codes.ts';
import { metadataApi } from '../../../../src/kafka-protocol/messages/metadata.ts';
import { produceApi } from '../../../../src/kafka-protocol/messages/produce.ts';
import { createTopic, exemptClients } from '../../cluster/kafkajs/kafkajs-admin.ts';
import { Violation } from '../../raft-oracle.ts';
import { StoryCluster } from '../story-cluster.ts';
import { STEP_MS } from './kafkajs-stage.ts';
import { expectCode, type Identity, WireClient } from './wire-client.ts';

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

/** After a success, kafkajs would count the broker as done, and skip it when a retry has records for it. */
async function checkEmptyProduce(cluster: StoryCluster): Promise<void> {
  const node = cluster.random.pick(cluster.nodes);
  for (const timeoutMs of [1, 10_000, 30_000]) {
    const request = { acks: -1, timeoutMs, topicData: [] };
    await new WireClient(cluster, node, { apiVersions: 3 }).request(produceApi, 7, request);
    const { responses } = await new WireClient(cluster, node).request(produceApi, 7, request);
    const errorCode = responses[0]?.partitionResponses[0]?.errorCode;
    expectCode('An empty Produce of kafkajs or sarama', { errorCode }, NOT_LEADER_OR_FOLLOWER);
  }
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
