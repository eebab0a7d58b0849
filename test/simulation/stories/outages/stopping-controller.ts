/** The controller stops gracefully while the other brokers are still applying a committed topic. It reports success. */
import { ErrorCode } from '../../../../src/kafka-protocol/error-codes.ts';
import { createTopicsApi } from '../../../../src/kafka-protocol/messages/create-topics.ts';
import { expectCode } from '../kafkajs/wire-client.ts';
import { creationOf, StoryCluster } from '../story-cluster.ts';

export async function stoppingController(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed);
  const { nodes, client, stepMs } = cluster;
  await cluster.form();
  await cluster.until(() => nodes.every(({ isReady }) => isReady), stepMs, 'The cluster is not ready');
  const controller = cluster.controller!;
  const connection = (await cluster.step(client.connect(controller.port)))!;
  const created = connection.request(createTopicsApi, 4, { ...creationOf('orders', []), timeoutMs: 10_000 });
  await cluster.until(() => cluster.groupIdOf('orders') !== undefined, stepMs, 'The topic is not committed');
  const stopped = controller.stop();
  expectCode('A committed topic', (await cluster.step(created)).topics[0]!, ErrorCode.NONE);
  await cluster.step(stopped);
}
