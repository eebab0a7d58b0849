/**
 * A topic grows while a broker is down, and the broker restarts in isolation. It tells clients nothing before it has
 * caught up, but doctor can inspect it.
 */
import { createPartitionsApi } from '../../../../src/kafka-protocol/messages/create-partitions.ts';
import { metadataApi } from '../../../../src/kafka-protocol/messages/metadata.ts';
import { Violation } from '../../raft-oracle.ts';
import { expectCode, WireClient } from '../kafkajs/wire-client.ts';
import { problemsAt } from '../problems-at.ts';
import { StoryCluster } from '../story-cluster.ts';

const PARTITIONS = 3;
const HELD_MAX_MS = 4_000;

export async function outdatedStart(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed);
  const { nodes, random, network, time, client } = cluster;
  await cluster.form();
  await cluster.createTopic('orders');
  const [restarted, other] = random.shuffle(nodes);
  await cluster.step(restarted!.stop());
  const topics = [{ name: 'orders', count: PARTITIONS, assignments: null }];
  const grown = await new WireClient(cluster, other!).request(createPartitionsApi, 1, {
    topics,
    timeoutMs: 10_000,
    validateOnly: false,
  });
  expectCode('CreatePartitions', grown.results[0]!, 0);

  cluster.isolate(restarted!);
  restarted!.start();
  await cluster.until(() => restarted!.state === 'running', cluster.stepMs, 'An isolated broker does not start');
  const ask = async () => {
    const connection = await client.connect(restarted!.port);
    return connection!.request(metadataApi, 8, { topics: null }).catch(() => undefined);
  };
  if ((await cluster.settle(ask(), HELD_MAX_MS, 'A client is not sent to another broker')) !== undefined) {
    throw new Violation('A broker serves the metadata that it had before its restart');
  }
  if ((await problemsAt(cluster, restarted!)).length === 0) throw new Violation('Doctor misses an isolated broker');

  const held = ask();
  await time.runFor(100);
  network.heal();
  const response = await cluster.step(held);
  const leaders = response?.topics[0]?.partitions.map(({ leaderId }) => leaderId) ?? [];
  if (leaders.length !== PARTITIONS || leaders.includes(-1)) {
    throw new Violation(`A request that waited for the broker to catch up gets the leaders [${leaders}]`);
  }
}
