import { connect } from 'node:net';
import type { ISocketFactory, ProducerRecord } from 'kafkajs';
import { usageBetween } from '../machine.ts';
import type { Context, Outcome } from '../workload.ts';
import { quantiles, recordsPerSecond } from '../workloads/figures.ts';
import { clientOf, PARTITIONS, VALUE, type Variant } from './clients.ts';
import { closedLoop } from './closed-loop.ts';

export interface Sends {
  readonly callers: number;
  readonly records: number;
  /** The calls take these in turn, on a producer without idempotence. */
  readonly options?: readonly Partial<ProducerRecord>[];
  readonly roundTripMs?: number;
}

function delayedBy(delayMs: number): ISocketFactory {
  return ({ host, port, onConnect }) => {
    const socket = connect({ host, port }, onConnect).setNoDelay();
    const write = socket.write.bind(socket);
    return Object.assign(socket, {
      write: (bytes: Buffer) => void setTimeout(() => socket.writable && write(bytes), delayMs),
    });
  };
}

export async function shareProducer(context: Context, variant: Variant, sends: Sends): Promise<Outcome> {
  const { callers, records, options, roundTripMs } = sends;
  const { topic } = await context.createTopic(PARTITIONS);
  const client = clientOf(context, variant, roundTripMs ? { socketFactory: delayedBy(roundTripMs) } : {});
  const producer = client.producer({ idempotent: options === undefined });
  let keys = 0;
  const send = (): Promise<unknown> =>
    producer.send({
      ...options?.[keys % options.length],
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
