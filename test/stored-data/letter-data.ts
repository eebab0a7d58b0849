/** A queue with a dead job that was copied, and one whose discard was taken back. */
import { withClient } from '../../src/cli/connection-options.ts';
import { readWhole } from '../../src/client/operations/dead-letters/read-letters.ts';
import { resendDeadLetters } from '../../src/client/operations/dead-letters/resend.ts';
import { resendLetter } from '../../src/client/operations/dead-letters/resend-letter.ts';
import { openJobGroup } from '../../src/client/operations/jobs/ask-jobs.ts';
import { describeJob } from '../../src/client/operations/jobs/describe-job.ts';
import { handleDeadJobs } from '../../src/client/operations/jobs/handle-dead-jobs.ts';
import { createTopic, deleteRecords } from '../../src/client/topics.ts';
import { openQueue, RejectJobError, startWorker } from '../../src/queue/queue.ts';
import { until } from '../support/until.ts';

/** Each group reads the topic of the same name. */
const QUEUES = { first: 'letters-first', last: 'letters-last' };
const { signal } = new AbortController();

const brokerAt = (port: number) => ({ bootstrapServer: [{ host: '127.0.0.1', port }], timeout: 30 });

export function writeLetters(port: number, part: keyof typeof QUEUES): Promise<void> {
  const topic = QUEUES[part];
  const brokers = [`127.0.0.1:${port}`];
  return withClient(brokerAt(port), async (client) => {
    await createTopic(client, topic, { partitions: 1, configs: [{ name: 'retention.ms', value: '-1' }] });
    const queue = await openQueue({ brokers, topic });
    const worker = await startWorker({ brokers, topic, group: topic, concurrency: 1, onError() {} }, () => {
      throw new RejectJobError('No such mailbox');
    });
    await queue.add([{ value: 'copied' }, { value: 'reopened' }]);
    await until(async () => (await queue.counts(topic)).dead === 2);
    await worker.stop();
    await queue.close();
    await deleteRecords(client, [{ topic, partition: 0, offset: 1 }]);
    const selection = { jobs: [{ topic, partition: 0, offset: 1 }] };
    const request = { isDryRun: false, signal };
    await handleDeadJobs(client, await openJobGroup(client, topic), { ...request, how: 'discarded', selection });
    await resendDeadLetters(client, topic, request);
    const fromTopic = `dlq.${topic}`;
    for await (const { records } of readWhole(client, { topic: fromTopic, partition: 0, from: 1, to: 2 }))
      await resendLetter(client, { record: records[0]!, fromTopic, toTopic: topic, signal });
  });
}

/** The states are `resent`, `waiting` and `waiting`, and the last job is the copy. */
export function readLetters(port: number): Promise<unknown[]> {
  return withClient(brokerAt(port), async (client) => {
    const jobs: unknown[] = [];
    for (const topic of Object.values(QUEUES)) {
      const group = await openJobGroup(client, topic);
      for (const offset of [0, 1, 2]) {
        const { state, round, content } = await describeJob(client, group, { topic, partition: 0, offset }, signal);
        jobs.push({ state, round, value: Buffer.from(content?.value ?? []).toString() });
      }
    }
    return jobs;
  });
}
