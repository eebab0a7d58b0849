/** kafkajs awaits a commit after each partition's batch, so a record waits for the commits of the other partitions. */
import { setTimeout as sleep } from 'node:timers/promises';
import { Histogram } from '../histogram.ts';
import { usageBetween } from '../machine.ts';
import { openLoop } from '../open-loop.ts';
import type { Context, Outcome } from '../workload.ts';
import { quantiles } from '../workloads/figures.ts';
import { clientOf, consumerWarmupSeconds, VALUE, type Variant } from './clients.ts';

const PARTITIONS = 100;
const SENDS_PER_SECOND = 10;
const RECORDS_PER_SEND = 30;

export async function consumeManyPartitions(context: Context, variant: Variant): Promise<Outcome> {
  const { topic } = await context.createTopic(PARTITIONS);
  // Only the consumer differs between the variants.
  const producer = clientOf(context, 'plain').producer();
  const consumer = clientOf(context, variant).consumer({ groupId: topic, maxWaitTimeInMs: 500 });
  let delivery = new Histogram();
  let commits = 0;
  let keys = 0;
  consumer.on(consumer.events.REQUEST, ({ payload }) => {
    if (payload.apiName === 'OffsetCommit') commits++;
  });

  async function deliverFor(seconds: number): Promise<void> {
    delivery = new Histogram();
    commits = 0;
    const total = Math.ceil(seconds * SENDS_PER_SECOND);
    const failure = new AbortController();
    await openLoop({ perSecond: SENDS_PER_SECOND, total }, (_, dueMs) => {
      const messages = Array.from({ length: RECORDS_PER_SEND }, () => ({
        key: `user-${keys++}`,
        value: VALUE,
        headers: { dueMs: `${dueMs}` },
      }));
      producer.send({ topic, messages }).catch((error) => failure.abort(error));
    });
    while (delivery.count < total * RECORDS_PER_SEND) {
      failure.signal.throwIfAborted();
      await sleep(10, undefined, { signal: context.signal });
    }
  }

  try {
    await producer.connect();
    await consumer.subscribe({ topic, fromBeginning: true });
    await consumer.run({
      async eachMessage({ message }) {
        const dueMs = message.headers?.dueMs;
        if (dueMs !== undefined) delivery.record(performance.now() - Number(dueMs));
      },
    });
    await deliverFor(consumerWarmupSeconds(context));
    const before = context.takeSnapshot();
    await deliverFor(context.seconds);
    const usage = usageBetween(before, context.takeSnapshot());
    return {
      usage,
      figures: [
        ...quantiles('delivery', delivery.quantiles()).slice(0, 2),
        { name: 'commits', unit: 'requests/s', better: undefined, value: (commits * 1000) / usage.elapsedMs },
      ],
    };
  } finally {
    await Promise.all([producer.disconnect(), consumer.disconnect()]);
  }
}
