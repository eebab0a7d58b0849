import { usageBetween } from '../machine.ts';
import type { Context, Outcome } from '../workload.ts';
import { quantiles, recordsPerSecond } from '../workloads/figures.ts';
import { clientOf, PARTITIONS, VALUE, type Variant } from './clients.ts';
import { closedLoop } from './closed-loop.ts';

export interface Sends {
  readonly callers: number;
  readonly records: number;
}

export async function shareProducer(context: Context, variant: Variant, { callers, records }: Sends): Promise<Outcome> {
  const { topic } = await context.createTopic(PARTITIONS);
  const producer = clientOf(context, variant).producer({ idempotent: true });
  let keys = 0;
  const send = (): Promise<unknown> =>
    producer.send({
      topic,
      messages: Array.from({ length: records }, () => ({ key: `user-${keys++}`, value: VALUE })),
    });
  try {
    await producer.connect();
    await closedLoop(callers, context.warmupSeconds, send);
    const before = context.takeSnapshot();
    const calls = await closedLoop(callers, context.seconds, send);
    const usage = usageBetween(before, context.takeSnapshot());
    return { usage, figures: [recordsPerSecond(calls.perSecond * records), ...quantiles('send', calls).slice(0, 2)] };
  } finally {
    await producer.disconnect();
  }
}
