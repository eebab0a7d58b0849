/** What applications do with kafkajs. All clients share the benchmark's process. */
import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import kafkajs, { type Consumer, type Kafka, type KafkaMessage, type Producer } from 'kafkajs';
import { usageBetween } from '../machine.ts';
import type { Context, Outcome } from '../workload.ts';
import { milliseconds, recordsPerSecond } from '../workloads/figures.ts';
import { CA, TLS_PORT_OFFSET, type Transport } from './tls.ts';
import { topicsOf } from './topics.ts';

const FETCH_WAIT_MS = 500;
const KEYED = { producers: 4, sends: 120, records: 100, value: 'x'.repeat(200) };
const READ_RECORDS = 150_000;
/** The first deliveries wait for connections and metadata. */
const UNCOUNTED_DELIVERIES = 50;

/** The producer awaits each record, and sends at most one in `gapMs`. The consumer commits each batch. */
export async function sendAndDeliver(context: Context, records: number, gapMs: number): Promise<Outcome> {
  const topic = topicsOf(context).delivery;
  const delaysMs: number[] = [];
  const consumer = await startConsumer(clientOf(context), { topic }, (messages) => {
    for (const { value } of messages) delaysMs.push(performance.now() - Number(value));
  });
  const producer = await startProducer(clientOf(context));
  try {
    await sleep(FETCH_WAIT_MS + 100);
    const before = context.takeSnapshot();
    for (let at = 0; at < records; at++) {
      const sent = producer.send({ topic, messages: [{ key: `${at}`, value: `${performance.now()}` }] });
      await Promise.all([sent, gapMs > 0 && sleep(gapMs)]);
    }
    await until(context, () => delaysMs.length >= records);
    const usage = usageBetween(before, context.takeSnapshot());
    const sorted = delaysMs.slice(UNCOUNTED_DELIVERIES).sort((a, b) => a - b);
    const quantiles = [50, 99].map((share) =>
      milliseconds(`p${share}`, sorted[Math.floor((sorted.length * share) / 100)]!),
    );
    return { usage, figures: [...quantiles, milliseconds('CPU per record', (usage.brokersSeconds * 1000) / records)] };
  } finally {
    await Promise.all([producer.disconnect(), consumer.disconnect()]);
  }
}

export async function sendKeyed(context: Context, transport: Transport): Promise<Outcome> {
  const topic = topicsOf(context).keyed;
  const { sends, records, value } = KEYED;
  const producers = await Promise.all(
    Array.from({ length: KEYED.producers }, () => startProducer(clientOf(context, transport))),
  );
  const sendAll = async (producer: Producer): Promise<void> => {
    for (let send = 0; send < sends; send++)
      await producer.send({
        topic,
        messages: Array.from({ length: records }, (_, at) => ({ key: `${send}.${at}`, value })),
      });
  };
  try {
    const before = context.takeSnapshot();
    await Promise.all(producers.map(sendAll));
    const usage = usageBetween(before, context.takeSnapshot());
    return { usage, figures: [recordsPerSecond((producers.length * sends * records * 1000) / usage.elapsedMs)] };
  } finally {
    await Promise.all(producers.map((producer) => producer.disconnect()));
  }
}

/** The time starts once the consumer has joined its group. */
export async function readBacklog(context: Context, transport: Transport): Promise<Outcome> {
  let records = 0;
  const subscription = { topic: topicsOf(context).backlog, fromBeginning: true };
  const consumer = await startConsumer(clientOf(context, transport), subscription, ({ length }) => {
    records += length;
  });
  try {
    const before = context.takeSnapshot();
    await until(context, () => records >= READ_RECORDS);
    const usage = usageBetween(before, context.takeSnapshot());
    return { usage, figures: [recordsPerSecond((records * 1000) / usage.elapsedMs)] };
  } finally {
    await consumer.disconnect();
  }
}

function clientOf({ system }: Context, transport: Transport = 'plaintext'): Kafka {
  const isTls = transport === 'TLS';
  return new kafkajs.Kafka({
    clientId: randomUUID(),
    brokers: system.endpoints.map(({ host, port }) => `${host}:${isTls ? port + TLS_PORT_OFFSET : port}`),
    ssl: isTls && { ca: [CA] },
    logLevel: kafkajs.logLevel.NOTHING,
  });
}

async function startProducer(client: Kafka): Promise<Producer> {
  const producer = client.producer();
  await producer.connect();
  return producer;
}

async function startConsumer(
  client: Kafka,
  subscription: { readonly topic: string; readonly fromBeginning?: boolean },
  onBatch: (messages: readonly KafkaMessage[]) => void,
): Promise<Consumer> {
  const consumer = client.consumer({ groupId: randomUUID(), maxWaitTimeInMs: FETCH_WAIT_MS });
  await consumer.connect();
  await consumer.subscribe(subscription);
  // By then it knows its positions, so it misses no record that is sent afterwards.
  const fetching = new Promise((resolve) => consumer.on(consumer.events.FETCH, resolve));
  await consumer.run({ eachBatch: async ({ batch }) => onBatch(batch.messages) });
  if (subscription.fromBeginning !== true) await fetching;
  return consumer;
}

async function until({ signal }: Context, isDone: () => boolean): Promise<void> {
  while (!isDone()) await sleep(10, undefined, { signal });
}
