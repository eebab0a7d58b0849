/** Every broker hands its leaderships over and restarts gracefully. No send of kafkajs with default settings fails. */
import { Violation } from '../../raft-oracle.ts';
import { StoryCluster } from '../story-cluster.ts';
import { EXACTLY_ONCE, judgeKafkajs, STEP_MS, sendsResolve, startKafkajs } from './kafkajs-stage.ts';

export async function gentleRestarts(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed);
  const workload = await startKafkajs(cluster, seed % 2 === 0 ? 5 : 3, {
    senders: [
      EXACTLY_ONCE,
      { ...EXACTLY_ONCE, isKeyed: false, concurrency: 4 },
      { ...EXACTLY_ONCE, kind: 'default', isKeyed: false, count: 61 },
    ],
    consumers: [false],
  });
  for (const node of cluster.random.shuffle(cluster.nodes)) {
    await sendsResolve(cluster, workload, 2);
    await cluster.settle(node.stop(), STEP_MS, 'A broker does not stop');
    await sendsResolve(cluster, workload, 2);
    node.start();
    await cluster.until(() => node.state === 'running', STEP_MS, 'A broker does not start');
  }
  const failed = workload.applications.find(({ failedSends }) => failedSends > 0);
  if (failed !== undefined) throw new Violation(`A graceful restart fails a send of ${failed.promises.name}`);
  await judgeKafkajs(cluster, workload);
}
