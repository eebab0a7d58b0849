/** Like librdkafka, these clients keep asking one broker for a leader or a coordinator until it closes the connection. */
import { apiVersionsApi } from '../../../../src/kafka-protocol/messages/api-versions.ts';
import { findCoordinatorApi } from '../../../../src/kafka-protocol/messages/find-coordinator.ts';
import { metadataApi } from '../../../../src/kafka-protocol/messages/metadata.ts';
import { Violation } from '../../raft-oracle.ts';
import { StoryCluster } from '../story-cluster.ts';

const RETRY_MS = 500;
const RETRIES = 6;

type Connection = NonNullable<Awaited<ReturnType<StoryCluster['client']['connect']>>>;
type Ask = (connection: Connection) => Promise<unknown>;

const forLeader: Ask = (connection) => connection.request(metadataApi, 8, { topics: [{ name: 'orders' }] });
const forNewTopic: Ask = (connection) =>
  connection.request(metadataApi, 8, { topics: [{ name: 'later' }], allowAutoTopicCreation: false });
const forAllTopics: Ask = (connection) => connection.request(metadataApi, 8, { topics: null });
const forGroup: Ask = (connection) => connection.request(findCoordinatorApi, 2, { key: 'billing', keyType: 0 });
const forGroups: Ask = (connection) =>
  connection.request(findCoordinatorApi, 4, { keyType: 0, coordinatorKeys: ['billing'] });
const besideOtherWork: Ask = (connection) =>
  forLeader(connection).then(() => connection.request(apiVersionsApi, 0, {}));

export async function deadEnds(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed);
  const { time, random, nodes, client } = cluster;
  await cluster.form();
  await cluster.createTopic('orders');
  const asked = random.pick(nodes);
  const expectClosed = async (isExpected: boolean, asks: Readonly<Record<string, Ask>>): Promise<void> => {
    for (const [name, ask] of Object.entries(asks)) {
      const connection = (await cluster.step(client.connect(asked.port)))!;
      // The first request always gets a response.
      await cluster.step(ask(connection));
      let isClosed = false;
      for (let retry = 0; retry < RETRIES && !isClosed; retry++) {
        await time.runFor(RETRY_MS);
        isClosed = (await cluster.step(ask(connection).catch(() => undefined))) === undefined;
      }
      if (isClosed !== isExpected)
        throw new Violation(`Broker ${asked.brokerId} ${isClosed ? 'closes' : 'keeps'} the connection of ${name}`);
    }
  };
  const lookups = { forLeader, forNewTopic, forGroup, forGroups };
  await expectClosed(false, lookups);
  cluster.isolate(asked);
  await time.runFor(RETRIES * RETRY_MS);
  await expectClosed(true, lookups);
  await expectClosed(false, { forAllTopics, besideOtherWork });
}
