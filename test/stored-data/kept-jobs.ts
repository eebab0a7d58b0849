/**
 * A group that has the traits of a worker and of delays, on a topic without the config, and has lost a dead letter.
 * A second group has started after its jobs.
 */
import { withClient } from '../../src/cli/connection-options.ts';
import { sharePositions } from '../../src/client/admin/share-offsets.ts';
import { alterConfigs } from '../../src/client/configs.ts';
import { createTopic } from '../../src/client/topics.ts';
import { openQueue, RejectJobError, startWorker } from '../../src/queue/queue.ts';
import { until } from '../support/until.ts';

/** Each group reads the topic of the same name. */
const TOPICS = { first: 'kept-first', last: 'kept-last' };
const RUN_AT = new Date('2200-01-01');
const DELAYED = { id: 'delayed', value: 'delayed', runAt: RUN_AT };

/** Takes the queue's mark off the topic again, so that only the group's traits keep its jobs. */
async function openUnmarked(port: number, topic: string): ReturnType<typeof openQueue> {
  const queue = await openQueue({ brokers: [`127.0.0.1:${port}`], topic });
  await withClient({ bootstrapServer: [{ host: '127.0.0.1', port }], timeout: 30 }, (client) =>
    alterConfigs(client, { kind: 'topic', name: topic }, [{ name: 'retention.unfinished.ms', value: null }]),
  );
  return queue;
}

export function writeKeptJobs(port: number, part: keyof typeof TOPICS): Promise<void> {
  const topic = TOPICS[part];
  const brokers = [`127.0.0.1:${port}`];
  return withClient({ bootstrapServer: [{ host: '127.0.0.1', port }], timeout: 30 }, async (client) => {
    const configs = [{ name: 'delayed.delivery.max.ms', value: `${RUN_AT.getTime()}` }];
    await createTopic(client, topic, { partitions: 1, configs });
    const queue = await openUnmarked(port, topic);
    const worker = await startWorker({ brokers, topic, group: topic, onError() {} }, () => {
      throw new RejectJobError('No such mailbox');
    });
    await queue.add([DELAYED, { value: 'dead' }]);
    await until(async () => (await queue.counts(topic)).dead === 1);
    await alterConfigs(client, { kind: 'topic', name: `dlq.${topic}` }, [{ name: 'retention.ms', value: '1' }]);
    await until(async () => (await queue.counts(topic)).dead === 0);
    const group = `${topic}-late`;
    await alterConfigs(client, { kind: 'group', name: group }, [{ name: 'share.auto.offset.reset', value: 'latest' }]);
    const late = await startWorker({ brokers, topic, group, deadLetterTopic: false }, () => {});
    await until(async () => (await sharePositions(client, group)).some(({ start }) => start !== null));
    await Promise.all([worker.stop(), late.stop(), queue.close()]);
  });
}

export function readKeptJobs(port: number): Promise<unknown[]> {
  return Promise.all(
    Object.values(TOPICS).map(async (topic) => {
      const queue = await openUnmarked(port, topic);
      return Promise.all([queue.counts(topic), queue.add(DELAYED)]).finally(queue.close);
    }),
  );
}
