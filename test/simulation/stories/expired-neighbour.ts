/**
 * Each broker gives out producer ids from a block of its own, so a new producer can have a lower id than one that has
 * expired. Its first batch goes to a broker that no longer leads, and its second must not be stored ahead of it.
 */
import { ErrorCode } from '../../../src/kafka-protocol/error-codes.ts';
import { Violation } from '../raft-oracle.ts';
import { WireClient } from './kafkajs/wire-client.ts';
import { StoryCluster } from './story-cluster.ts';

const TOPIC = 'orders';
const PRODUCE_VERSION = 9;
const PROPERTIES = {
  'producer.id.expiration.ms': '5000',
  'log.retention.check.interval.ms': '300',
  'auto.leader.rebalance.enable': 'false',
};

export async function expiredNeighbour(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed, undefined, PROPERTIES);
  await cluster.form();
  await cluster.createTopic(TOPIC);
  const [first, second] = cluster.nodes.map((node) => new WireClient(cluster, node, { apiVersions: 3 }));
  await cluster.moveLeader(TOPIC, cluster.nodes[0]!);
  const producer = await first!.newProducer();
  const gone = await second!.newProducer();
  await first!.produce(TOPIC, 'gone', { ...gone, baseSequence: 0 }, PRODUCE_VERSION);
  const hasExpired = (): boolean =>
    cluster.machinesOf(TOPIC).every(({ producers }) => producers.highestExpiredId > producer.producerId!);
  await cluster.until(hasExpired, 60_000, 'The producer with the higher id does not expire');
  await cluster.moveLeader(TOPIC, cluster.nodes[1]!);

  const offsets: (number | undefined)[] = [];
  for (const baseSequence of [1, 0, 1]) {
    const answer = await second!.produce(TOPIC, `${baseSequence}`, { ...producer, baseSequence }, PRODUCE_VERSION);
    offsets.push(answer.errorCode === ErrorCode.NONE ? answer.baseOffset : undefined);
  }
  if (offsets.join() !== ',1,2') throw new Violation(`Sequences 1, 0 and 1 get the offsets [${offsets.join()}]`);
}
