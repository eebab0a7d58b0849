import { JobQueue, QUEUE } from '../workload/job-queue.ts';
import type { NemesisContext } from './nemesis.ts';

const WORKERS = 4;
const READY_TIMEOUT_MS = 30_000;

/** Kills workers, and the queue's leader, its coordinator or the leader of its dead letters, while jobs arrive. */
export async function killWorkersAndBrokers(context: NemesisContext, isScheduled = false): Promise<void> {
  const { cluster, network, random } = context;
  const queue = new JobQueue(cluster);
  const victims = [
    async () => (await network.leaderIds(QUEUE.topic))?.get(0),
    async () => (await network.coordinatorOf(QUEUE.group))?.id,
    async () => (await network.leaderIds(QUEUE.deadLetterTopic))?.get(0),
  ];
  try {
    await queue.start(WORKERS);
    if (isScheduled) await queue.schedule();
    for (let turn = 0; context.hasTime; turn++) {
      await queue.add(5_000);
      await context.sleepBetween(1_000, 2_500);
      const found = await victims[turn % victims.length]!();
      const broker = cluster.ids.find((id) => id === found) ?? random.pick(cluster.ids);
      await context.fault('kill a worker and a broker', [broker], async () => {
        const doneBefore = queue.done.size;
        queue.replaceWorker();
        await context.sleepBetween(0, 300);
        await cluster.kill(broker);
        await context.sleepBetween(500, 3_000);
        await cluster.restart(broker);
        return queue.done.size > doneBefore ? `${queue.done.size - doneBefore} jobs were done meanwhile` : undefined;
      });
      await context.awaitReady(READY_TIMEOUT_MS);
    }
    context.failures.push(...(await queue.finish()));
    context.notes.push(`${queue.done.size} of ${queue.added} jobs were done, with ${queue.repeated} repetitions`);
  } finally {
    queue.close();
  }
}
