/** kafkajs with its default settings: what a gateway costs producers, and how long consumers pause when brokers die. */
import { Kafka, type KafkaConfig, logLevel, Partitioners, type Producer } from 'kafkajs';
import { untilFirstRecord } from '../first-record.ts';
import { Histogram } from '../histogram.ts';
import { usageBetween } from '../machine.ts';
import { type Cell, type Context, type Outcome, sleep, type Workload } from '../workload.ts';
import { cpuPerGigabyte, milliseconds, quantiles, recordsPerSecond } from './figures.ts';

const PARTITIONS = 12;
const VALUE = Buffer.alloc(200, 'x');
const SEND_INTERVAL_MS = 50;
/** A killed broker stays down at least this long, and the cluster runs as long after its return. */
const PHASE_MS = 6_000;
const PROMPT_MS = 1_000;

function kafkaOf(context: Context, config: Partial<KafkaConfig>): Kafka {
  return new Kafka({ brokers: context.bootstrap.split(','), logLevel: logLevel.NOTHING, ...config });
}

async function connectProducer(kafka: Kafka): Promise<Producer> {
  const producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner });
  await producer.connect();
  return producer;
}

/** Each producer has a client id of its own, which stands for a host of its own, and awaits each send. */
async function runProducers(context: Context, count: number, recordsPerSend: number): Promise<Outcome> {
  const { topic } = await context.createTopic(PARTITIONS);
  const producers: Producer[] = [];
  for (let i = 0; i < count; i++) producers.push(await connectProducer(kafkaOf(context, { clientId: `bench-${i}` })));
  const messages = Array.from({ length: recordsPerSend }, () => ({ value: VALUE }));
  const latency = new Histogram();
  let phase: 'warming' | 'measuring' | 'over' = 'warming';
  const sending = producers.map(async (producer) => {
    while (phase !== 'over') {
      const startMs = performance.now();
      await producer.send({ topic, messages });
      if (phase === 'measuring') latency.record(performance.now() - startMs);
    }
  });
  const measure = async () => {
    await sleep(context.warmupSeconds * 1000);
    const before = context.takeSnapshot();
    phase = 'measuring';
    await sleep(context.seconds * 1000);
    phase = 'over';
    return usageBetween(before, context.takeSnapshot());
  };
  try {
    const [usage] = await Promise.all([measure(), ...sending]);
    const records = latency.count * recordsPerSend;
    const figures = [
      recordsPerSecond((records * 1000) / usage.elapsedMs),
      ...quantiles('send', latency.quantiles()).slice(0, 2),
      ...cpuPerGigabyte(context, usage, records * VALUE.length),
    ];
    return { usage, figures };
  } finally {
    phase = 'over';
    await Promise.all(producers.map((producer) => producer.disconnect()));
  }
}

function producersCell(count: number, recordsPerSend: number): Cell {
  return {
    id: `kafkajs-${count}x${recordsPerSend}`,
    label: `${count} producer${count === 1 ? '' : 's'}, ${recordsPerSend} per send`,
    run: (context) => runProducers(context, count, recordsPerSend),
  };
}

export const kafkajs: Workload = {
  name: 'kafkajs',
  about: `kafkajs producers that await each send of ${VALUE.length}-byte records over ${PARTITIONS} partitions`,
  everyday: false,
  cells: () => [1, 60].flatMap((perSend) => [1, 16, 200].map((count) => producersCell(count, perSend))),
};

/** A pause is the longest time that a record waited between its acknowledgement and its delivery. */
async function runConsumerPauses(context: Context, maxWaitTimeInMs: number | undefined): Promise<Outcome> {
  const { system } = context;
  await system.start();
  await untilFirstRecord(system.endpoints, 'first', { startMs: performance.now(), create: context.replicationFactor });
  const { topic } = await context.createTopic(PARTITIONS);
  const retry = { initialRetryTime: 20, maxRetryTime: 100, retries: 400 };
  const producer = await connectProducer(kafkaOf(context, { clientId: 'pauses', retry }));
  // The names decide which brokers are its gateway and its coordinator, so they differ between runs.
  const name = `${topic}-${Date.now()}`;
  const consumer = kafkaOf(context, { clientId: name }).consumer({
    groupId: name,
    ...(maxWaitTimeInMs === undefined ? {} : { maxWaitTimeInMs }),
  });
  const delivered = new Set<string>();
  const acknowledgedMs = new Map<string, number>();
  let pauseMs = 0;
  let joins = 0;
  consumer.on(consumer.events.GROUP_JOIN, () => joins++);
  await consumer.subscribe({ topic, fromBeginning: true });
  await consumer.run({
    eachMessage: async ({ message }) => {
      const id = `${message.value}`;
      pauseMs = Math.max(pauseMs, performance.now() - (acknowledgedMs.get(id) ?? performance.now()));
      acknowledgedMs.delete(id);
      delivered.add(id);
    },
  });
  let isSending = true;
  const sending = (async () => {
    for (let id = 0; isSending; id++) {
      await producer.send({ topic, messages: [{ value: `${id}` }] });
      if (!delivered.has(`${id}`)) acknowledgedMs.set(`${id}`, performance.now());
      await sleep(SEND_INTERVAL_MS);
    }
  })();
  /** Waits until the consumer has kept up for a whole phase. */
  const longestPause = async (): Promise<number> => {
    for (let calmSinceMs = performance.now(); performance.now() - calmSinceMs < PHASE_MS; await sleep(100)) {
      context.signal.throwIfAborted();
      const [oldestMs = performance.now()] = acknowledgedMs.values();
      if (performance.now() - oldestMs > PROMPT_MS) calmSinceMs = performance.now();
    }
    const longestMs = pauseMs;
    pauseMs = 0;
    return longestMs;
  };
  const kills: number[] = [];
  const returns: number[] = [];
  try {
    await longestPause();
    for (const broker of [...system.pids().keys()]) {
      process.kill(system.pids().get(broker)!, 'SIGKILL');
      kills.push(await longestPause());
      await system.revive(broker);
      returns.push(await longestPause());
    }
  } finally {
    isSending = false;
    await sending;
    await Promise.all([producer.disconnect(), consumer.disconnect()]);
  }
  const sum = (values: readonly number[]): number => values.reduce((total, value) => total + value, 0);
  return {
    figures: [
      milliseconds('all pauses', sum(kills) + sum(returns)),
      milliseconds('longest pause', Math.max(...kills, ...returns)),
      { name: 'group joins', unit: '', better: 'lower', value: joins },
    ],
    remark: `pauses in ms at the kills: ${kills.map(Math.round).join(', ')}; at the returns: ${returns.map(Math.round).join(', ')}`,
  };
}

export const kafkajsConsumer: Workload = {
  name: 'consumer-pauses',
  about: `A kafkajs consumer of ${PARTITIONS} partitions while each broker in turn is killed and started again`,
  everyday: false,
  cells: () =>
    [undefined, 500].map((maxWaitMs) => ({
      id: `consumer-pauses-${maxWaitMs ?? 'default'}`,
      label: maxWaitMs === undefined ? 'default settings' : `maxWaitTimeInMs ${maxWaitMs}`,
      ownCluster: true,
      flotillaOnly: true,
      limitSeconds: 400,
      run: (context) => runConsumerPauses(context, maxWaitMs),
    })),
};
