/** A schedule that remembers the tick of its last job. It needs feature level 18. */
import { withClient } from '../../src/cli/connection-options.ts';
import { createTopic } from '../../src/client/topics.ts';
import type { JobSchedule } from '../../src/queue/queue.d.cts';
import { openQueue, startWorker } from '../../src/queue/queue.ts';
import { until } from '../support/until.ts';

const TOPIC = 'ticking';

/** The first job stays waiting, so the schedule adds no other. */
export async function writeRememberedTick(port: number): Promise<void> {
  const brokers = [`127.0.0.1:${port}`];
  await withClient({ bootstrapServer: [{ host: '127.0.0.1', port }], timeout: 30 }, (client) =>
    createTopic(client, TOPIC, { partitions: 1, configs: [{ name: 'retention.ms', value: '-1' }] }),
  );
  const queue = await openQueue({ brokers, topic: TOPIC });
  await queue.setSchedule({ id: 'often', everyMs: 1000 });
  await until(async () => (await queue.schedules()).some(({ isWaiting }) => isWaiting));
  await queue.close();
}

/** Runs the waiting job and the next one, so it changes the data. */
export async function namesRememberedTick(port: number): Promise<boolean> {
  const seen: JobSchedule[] = [];
  const options = { brokers: [`127.0.0.1:${port}`], topic: TOPIC, group: TOPIC };
  const worker = await startWorker(options, ({ schedule }) => seen.push(schedule!));
  await until(() => seen.length >= 2).finally(worker.stop);
  return seen[1]!.previousTickAt?.getTime() === seen[0]!.tickAt.getTime();
}
