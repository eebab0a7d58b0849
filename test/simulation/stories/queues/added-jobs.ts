/** The production `openQueue` stores each job once and in order, while leaders lose power and responses get lost. */
import { QueueWriter } from '../../../../src/queue/adding/queue-writer.ts';
import { readCommitted } from '../../cluster/combined/read-committed.ts';
import { WorkerProcess } from '../../cluster/queues/worker-process.ts';
import { expectSame } from '../recovery/recovery-stage.ts';
import { StoryCluster } from '../story-cluster.ts';
import { DELAYS, JOBS, QueueStage, STEP_MS } from './queue-stage.ts';

/** The first broker of the list is frozen, and leads nothing. */
export async function queueOpensPastFrozenBroker(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed);
  await QueueStage.form(cluster, {}, DELAYS);
  cluster.nodes[0]!.pause();
  await cluster.time.runFor(5_000);
  const process = new WorkerProcess(cluster.client.options);
  const opened = QueueWriter.open({ brokers: process.brokers, topic: JOBS }, process.newMachine());
  const added = opened.then((queue) => queue.add({ value: 'job' }));
  await cluster.settle(added, 700, 'The job waits for the frozen broker');
}

export async function jobsAddedOnce(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed);
  const { client, random, time } = cluster;
  const stage = await QueueStage.form(cluster, {}, DELAYS);
  const process = new WorkerProcess(client.options);
  const queue = await cluster.step(QueueWriter.open({ brokers: process.brokers, topic: JOBS }, process.newMachine()));
  const offsets: Promise<unknown>[] = [];
  const addSome = (): void => {
    for (let left = random.between(1, 5); left > 0; left--) {
      const added = queue.add({ value: `${offsets.length}`, delayMs: random.pick([0, 60_000]) });
      offsets.push(
        added.then(
          ({ offset }) => Number(offset),
          (error) => cluster.fail(error),
        ),
      );
    }
  };
  const killLeader = async (): Promise<void> => {
    const { leader } = stage;
    await stage.failOver();
    leader.start();
  };
  // The stall outlasts the request's timeout.
  const faults = [killLeader, killLeader, () => process.resetConnections(), () => void process.stall(7_000)];
  for (const fault of random.shuffle(faults)) {
    const group = cluster.replicaOf(stage.leader, JOBS)!;
    const index = random.pick(['lastIndex', 'commitIndex'] as const);
    const before = group[index];
    addSome();
    await cluster.until(() => group[index] > before, STEP_MS, 'The jobs do not reach the leader');
    addSome();
    await fault();
    addSome();
    await cluster.step(Promise.all(offsets));
    await time.runFor(2_000);
  }
  await cluster.step(queue.close());
  const { records } = await cluster.step(readCommitted(client, JOBS, 0));
  expectSame(
    'The stored jobs',
    records.map(({ value }) => Number(Buffer.from(value!))),
    [...offsets.keys()],
  );
  expectSame('The reported offsets', await Promise.all(offsets), [...offsets.keys()]);
}
