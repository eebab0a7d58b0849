/** One process has several queues and workers, which share connections. */
import { createTopic } from '../../../../src/client/topics.ts';
import { openQueueOn } from '../../../../src/queue/open-queue.ts';
import type { OpenQueue, Worker } from '../../../../src/queue/queue.d.cts';
import { QueueWorker } from '../../../../src/queue/queue-worker.ts';
import { WorkerProcess } from '../../cluster/queues/worker-process.ts';
import { clientOf, expectSame } from '../recovery/recovery-stage.ts';
import { StoryCluster } from '../story-cluster.ts';
import { JOBS, STEP_MS } from './queue-stage.ts';

const QUEUES = 6;

interface Service {
  readonly topic: string;
  readonly queue: OpenQueue;
  readonly worker: Worker;
  readonly done: Set<string>;
}

/** Between the faults, one queue and its worker end. The others go on, and the last ones leave no connection open. */
export async function queuesOfOneProcess(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed);
  const { random, time } = cluster;
  await cluster.form();
  const process = new WorkerProcess(cluster.client.options);
  const topics = Array.from({ length: QUEUES }, (_, at) => `${JOBS}-${at}`);
  const services = await cluster.step(Promise.all(topics.map((topic) => startService(process, topic))));
  const leader = () => cluster.leaderOf(services[0]!.topic)!;
  const faults: (() => unknown)[] = [
    () => process.resetConnections(),
    () => process.stall(7_000),
    () => process.silenceConnections(),
    async () => {
      const node = leader();
      node.pause();
      await cluster.client.sleep(8_000);
      node.resume();
    },
    async () => {
      const node = leader();
      node.crash(random, false);
      await cluster.client.sleep(3_000);
      node.start();
    },
  ];
  for (const [round, fault] of random.shuffle(faults).entries()) {
    const { queue, worker } = services.splice(random.below(services.length), 1)[0]!;
    const ended = Promise.all([fault(), queue.close(), worker.stop()]);
    await cluster.step(Promise.all([ended, ...services.map((each) => each.queue.add({ value: `${round}` }))]));
    const isDone = (): boolean => services.every(({ done }) => done.has(`${round}`));
    await cluster.until(isDone, STEP_MS, 'A worker does not go on after another has stopped');
    await time.runFor(2_000);
  }
  const { queue, worker, topic } = services[0]!;
  const { waiting, running } = await cluster.step(queue.counts(topic));
  expectSame('The unfinished jobs', waiting + running, 0);
  await cluster.step(Promise.all([queue.close(), worker.stop()]));
  await cluster.until(() => process.connectionCount === 0, STEP_MS, 'Connections stay open');
}

/** The jobs of an offline partition are not left out of the counts. */
export async function countsOfOfflinePartition(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed);
  await cluster.form();
  await cluster.step(createTopic(clientOf(cluster), JOBS, { partitions: 3, replicationFactor: 1 }));
  const { queue, worker } = await cluster.step(startService(new WorkerProcess(cluster.client.options), JOBS));
  await cluster.time.runFor(2_000);
  await cluster.step(worker.stop());
  await cluster.step(queue.add(Array(3).fill({ value: 'job' })));
  const count = (group: string): Promise<number | string> =>
    queue.counts(group).then(
      ({ waiting }) => waiting,
      () => 'rejected',
    );
  const countBoth = () => cluster.settle(Promise.all([JOBS, 'unstarted'].map(count)), 2 * STEP_MS, 'counts() hangs');
  const node = cluster.leaderOf(JOBS)!;
  node.crash(cluster.random, false);
  expectSame('The counts without a partition', await countBoth(), ['rejected', 'rejected']);
  node.start();
  expectSame('The counts with all partitions', await countBoth(), [3, 3]);
}

async function startService(process: WorkerProcess, topic: string): Promise<Service> {
  const options = { brokers: process.brokers, topic };
  const done = new Set<string>();
  const queue = await openQueueOn(process.newMachine(), options);
  const worker = await QueueWorker.start(
    { ...options, group: topic },
    ({ value }) => done.add(`${value}`),
    process.newMachine(),
  );
  return { topic, queue, worker, done };
}
