/** Paused, limited queues with taken job ids, schedules, and a discarded, a retried and a dead job. */
import { withClient } from '../../src/cli/connection-options.ts';
import { listSchedules } from '../../src/client/admin/schedules.ts';
import type { KafkaClient } from '../../src/client/kafka-client.ts';
import { openJobGroup } from '../../src/client/operations/jobs/ask-jobs.ts';
import { handleDeadJobs } from '../../src/client/operations/jobs/handle-dead-jobs.ts';
import { listJobs } from '../../src/client/operations/jobs/list-jobs.ts';
import { createTopic } from '../../src/client/topics.ts';
import { openQueue, RejectJobError, startWorker } from '../../src/queue/queue.ts';
import { until } from '../support/until.ts';

/** Each group reads the topic of the same name. */
const QUEUES = { first: 'queue-first', last: 'queue-last' };
const HELD = { id: 'held', value: 'waiting', idWindowMs: 1000 };
const { signal } = new AbortController();

export function writeQueue(port: number, part: keyof typeof QUEUES): Promise<void> {
  const topic = QUEUES[part];
  const brokers = [`127.0.0.1:${port}`];
  return withBroker(port, async (client) => {
    await createTopic(client, topic, { partitions: 1, configs: [{ name: 'retention.ms', value: '-1' }] });
    const queue = await openQueue({ brokers, topic });
    const limits = { rateLimit: { max: 1000, perMs: 86_400_000 }, groupConcurrency: 10 };
    const worker = await startWorker({ brokers, topic, group: topic, ...limits, onError() {} }, () => {
      throw new RejectJobError('No such mailbox');
    });
    await queue.add(['discarded', 'retried', 'dead'].map((id) => ({ id, value: id })));
    await until(async () => (await queue.counts(topic)).dead === 3);
    await queue.pause(topic);
    await worker.stop();
    await queue.add(HELD);
    await queue.setSchedule({ id: 'far', cron: '0 30 2 1 1 * 2200', timeZone: 'Europe/Berlin', headers: { a: 'b' } });
    await queue.setSchedule({ id: 'gone', everyMs: 60_000 });
    await queue.removeSchedule('gone');
    await queue.setSchedule({ id: 'often', everyMs: 1000, value: 'tick' });
    await until(async () => (await queue.schedules()).some(({ isWaiting }) => isWaiting));
    const group = await openJobGroup(client, topic);
    for (const [offset, how] of (['discarded', 'retried'] as const).entries())
      await handleDeadJobs(client, group, {
        how,
        selection: { jobs: [{ partition: 0, offset, topic }] },
        isDryRun: false,
        signal,
      });
    await queue.close();
  });
}

/** Before feature level 18, a schedule had no priority and did not remember its last tick. */
export function withScheduleDefaults(queues: readonly { schedules: readonly object[] }[]): unknown[] {
  return queues.map((queue) => ({
    ...queue,
    schedules: queue.schedules.map((each) => ({ lastTickMs: -1, priority: 'normal', ...each })),
  }));
}

export function readQueues(port: number): Promise<unknown[]> {
  const read = async (client: KafkaClient, topic: string): Promise<unknown> => {
    const queue = await openQueue({ brokers: [`127.0.0.1:${port}`], topic });
    try {
      const schedules = await listSchedules(client, topic);
      const { jobs } = await listJobs(client, await openJobGroup(client, topic), { state: 'dead', limit: 10, signal });
      return {
        held: await queue.add(HELD),
        counts: await queue.counts(topic),
        dead: jobs.map(({ offset, reason }) => ({ offset, reason })),
        // An interval's next tick moves on.
        schedules: schedules.map((each) => ({ ...each, nextMs: each.everyMs > 0 ? null : each.nextMs })),
      };
    } finally {
      await queue.close();
    }
  };
  return withBroker(port, (client) => Promise.all(Object.values(QUEUES).map((topic) => read(client, topic))));
}

function withBroker<Result>(port: number, run: (client: KafkaClient) => Promise<Result>): Promise<Result> {
  return withClient({ bootstrapServer: [{ host: '127.0.0.1', port }], timeout: 30 }, run);
}
