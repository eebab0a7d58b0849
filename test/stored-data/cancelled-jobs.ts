/** A queue with cancelled and replaced jobs, a successor, a priority, and a schedule that has run between ticks. */

import { withClient } from '../../src/cli/connection-options.ts';
import { JobsById } from '../../src/client/admin/job-ids.ts';
import { runSchedule } from '../../src/client/admin/schedules.ts';
import { openQueue, RetryJobError, startWorker } from '../../src/queue/queue.ts';
import { until } from '../support/until.ts';

/** Each group reads the topic of the same name. */
const TOPICS = { first: 'cancelled-first', last: 'cancelled-last' };
const RUN_AT = new Date('2200-01-01');
/** In the order of their offsets. */
const IDS = ['started', 'started', 'cancelled', 'moved', 'moved', 'urgent', 'waiting'];

export async function writeCancelledJobs(port: number, part: keyof typeof TOPICS): Promise<void> {
  const topic = TOPICS[part];
  const brokers = [`127.0.0.1:${port}`];
  await using queue = await openQueue({ brokers, topic, partitions: 1, maxDelayMs: RUN_AT.getTime() });
  const worker = await startWorker({ brokers, topic, group: topic, onError() {} }, async () => {
    await queue.add({ id: 'started', value: 'successor' });
    throw new RetryJobError('Later', { delayMs: 3_600_000 });
  });
  await queue.add({ id: 'started', value: 'first' });
  await until(async () => (await queue.counts(topic)).retrying === 1);
  await worker.stop();
  await queue.add(['cancelled', 'moved'].map((id) => ({ id, value: id, runAt: RUN_AT })));
  await queue.add({ id: 'moved', value: 'new', runAt: RUN_AT, replace: true });
  await queue.add([
    { id: 'urgent', value: 'urgent', priority: 'high' },
    { id: 'waiting', value: 'waiting' },
  ]);
  for (const id of ['cancelled', 'waiting']) await queue.cancel(id);
  await queue.setSchedule({ id: 'manual', cron: '0 0 29 2 *' });
  await withClient({ bootstrapServer: [{ host: '127.0.0.1', port }], timeout: 30 }, (client) =>
    runSchedule(client, topic, 'manual'),
  );
}

/** A repeated cancellation with the offset of a job with another id changes nothing, and tells whether that job is cancelled. */
export function readCancelledJobs(port: number): Promise<unknown[]> {
  return Promise.all(
    Object.values(TOPICS).map(async (topic) => {
      await using queue = await openQueue({ brokers: [`127.0.0.1:${port}`], topic });
      const jobs = await Promise.all([...new Set(IDS)].map((id) => queue.get(id)));
      const outcomes = await withClient({ bootstrapServer: [{ host: '127.0.0.1', port }], timeout: 30 }, (client) =>
        Promise.all(
          IDS.map((_, offset) => new JobsById(client, topic).cancel({ id: 'other', key: null }, offset, true)),
        ),
      );
      const [schedule] = await queue.schedules();
      const { scheduled } = await queue.counts(topic);
      const described = jobs.map((job) => (job ? `${job.offset} ${job.state} ${job.priority} ${job.value}` : 'none'));
      return { jobs: described, outcomes, scheduled, lastTickMs: schedule?.lastAt?.getTime() };
    }),
  );
}
