/** One test cluster for a file, with queues and workers that close when their test ends. */
import { afterAll, beforeAll, onTestFinished } from 'vitest';
import { createClient, parseEndpoints } from '../../src/cli/connection-options.ts';
import type { Handler, Job, QueueOptions, WorkerOptions } from '../../src/queue/queue.d.cts';
import { openQueue, startWorker } from '../../src/queue/queue.ts';
import type { Cluster } from '../../src/testing/testing.d.cts';
import { PATIENT, startCluster } from './testing-package.ts';

export function queueCluster(properties: Record<string, number> = {}) {
  let cluster: Cluster;
  beforeAll(async () => {
    cluster = await startCluster({ properties: { ...PATIENT, ...properties } });
  });
  afterAll(() => cluster.stop());
  return {
    cluster: () => cluster,
    client() {
      const client = createClient({ bootstrapServer: parseEndpoints(cluster.bootstrapServers), timeout: 30 });
      onTestFinished(() => client.close());
      return client;
    },
    async open<Data>(topic: string, options: Partial<QueueOptions> = {}) {
      const queue = await openQueue<Data>({ brokers: cluster.brokers, topic, partitions: 1, ...options });
      onTestFinished(queue.close);
      return queue;
    },
    /** The group has the topic's name. Returns the values of the jobs that have started. */
    async work(topic: string, options: Partial<WorkerOptions> = {}, handler: Handler = () => {}) {
      const values: string[] = [];
      const all = { brokers: cluster.brokers, topic, group: topic, onError() {}, ...options };
      const worker = await startWorker(all, (job: Job) => {
        values.push(`${job.value}`);
        return handler(job);
      });
      onTestFinished(() => worker.stop({ timeoutMs: 1 }));
      return { values, worker };
    },
  };
}
