/**
 * The peak resident memory of brokers with default settings that are told of a memory limit, while producers write and
 * consumers replay a topic. Exits with 1 above the goal. It needs Linux.
 */
import { randomBytes } from 'node:crypto';
import { setMaxListeners } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Command } from 'commander';
import kafkajs from 'kafkajs';
import { positiveNumber, wholeNumber } from '../../src/cli/option-values.ts';
import { fetchApi } from '../../src/kafka-protocol/messages/fetch.ts';
import { asInProduction } from '../../test/support/broker-process.ts';
import { build, builtFile, ROOT } from '../../test/support/build.ts';
import { createTopic, type Endpoint, openConnection } from '../../test/support/clients/raw-client.ts';
import { ProcessCluster } from '../../test/support/process-cluster.ts';

const TOPIC = 'history';
const PARTITIONS = 48;
const PRODUCERS = 4;
const CONSUMERS = 24;
const VALUE = randomBytes(100_000);
/** Each send has one record for each partition. */
const SEND_BYTES = PARTITIONS * VALUE.length;
const HISTORY_RECORDS = 60;
/** The defaults of Java's consumer. */
const FETCH = { maxWaitMs: 500, minBytes: 1, maxBytes: 50 * 2 ** 20 };
const PARTITION_BYTES = 2 ** 20;
const TIMEOUT_MS = 120_000;

const options = new Command()
  .option('--limit-mb <N>', 'the limit that each broker is told; 0 for none', wholeNumber(0), 512)
  .option('--goal-mb <N>', 'resident memory that no broker may ever exceed', positiveNumber, 450)
  .option('--seconds <N>', 'duration of the replay', positiveNumber, 60)
  .option('--kafkajs', 'replay with kafkajs, whose fetches are smaller but can be forwarded')
  .option('--port <N>', 'the cluster uses ports from here to 300 above', wholeNumber(1024, 65_235), 25_000)
  .parse()
  .opts<{ limitMb: number; goalMb: number; seconds: number; kafkajs?: true; port: number }>();

build();
process.env.BENCH_MEMORY_BYTES = `${options.limitMb * 1e6}`;
const preload = ['--require', join(ROOT, 'scripts/bench/memory-limit.cjs')];
const program = asInProduction([process.execPath, ...preload, builtFile('flotilla-broker.cjs')]);
const cluster = new ProcessCluster({ port: options.port, program });
const kafka = new kafkajs.Kafka({ brokers: cluster.bootstrap, logLevel: 0, connectionTimeout: TIMEOUT_MS });
const bytes = { written: 0, read: 0 };
for (const signal of ['SIGINT', 'SIGTERM'] as const) {
  process.once(signal, () => cluster.close().then(() => process.exit(130)));
}
try {
  await cluster.start();
  await createTopic(cluster.endpoints[0]!, { name: TOPIC, partitions: PARTITIONS, replicationFactor: 3 });
  await produce(() => bytes.written >= HISTORY_RECORDS * SEND_BYTES);
  const end = AbortSignal.timeout(options.seconds * 1000);
  setMaxListeners(CONSUMERS, end);
  await Promise.all([
    ...Array.from({ length: PRODUCERS }, () => produce(() => end.aborted)),
    ...Array.from({ length: CONSUMERS }, (_, index) =>
      options.kafkajs ? replayWithKafkajs(index, end) : Promise.all(cluster.endpoints.map((each) => replay(each, end))),
    ),
  ]);
  const peaks = cluster.ids.map((id) => peakMegabytes(cluster.broker(id).pid));
  console.log(`${Math.round(bytes.written / 1e6)} MB written, ${Math.round(bytes.read / 1e6)} MB read`);
  console.log(`Peak resident memory: ${peaks.join(', ')} MB (goal ${options.goalMb})`);
  const hasReplayed = bytes.read >= HISTORY_RECORDS * SEND_BYTES;
  if (!hasReplayed) console.log('The consumers read too little for a result. Raise --seconds');
  process.exitCode = hasReplayed && Math.max(...peaks) <= options.goalMb ? 0 : 1;
} finally {
  await cluster.close();
}

async function produce(isDone: () => boolean): Promise<void> {
  const producer = kafka.producer({ createPartitioner: kafkajs.Partitioners.DefaultPartitioner });
  const messages = Array.from({ length: PARTITIONS }, (_, partition) => ({ partition, value: VALUE }));
  await producer.connect();
  while (!isDone()) {
    await producer.send({ topic: TOPIC, messages });
    bytes.written += SEND_BYTES;
  }
  await producer.disconnect();
}

/** Asks for all partitions, and gets those that the broker leads. */
async function replay(broker: Endpoint, end: AbortSignal): Promise<void> {
  const connection = await openConnection(broker);
  const step = Math.floor(PARTITION_BYTES / VALUE.length);
  for (let fetchOffset = 0; !end.aborted; fetchOffset = (fetchOffset + step) % HISTORY_RECORDS) {
    const partitions = Array.from({ length: PARTITIONS }, (_, partition) => ({
      partition,
      fetchOffset,
      partitionMaxBytes: PARTITION_BYTES,
    }));
    const request = { ...FETCH, topics: [{ topic: TOPIC, partitions }] };
    const { responses } = await connection.request(fetchApi, 11, request, TIMEOUT_MS);
    for (const { records } of responses[0]!.partitions) bytes.read += records?.length ?? 0;
  }
  connection.close();
}

async function replayWithKafkajs(index: number, end: AbortSignal): Promise<void> {
  const consumer = kafka.consumer({ groupId: `replay-${index}` });
  const ended = new Promise((resolve) => end.addEventListener('abort', resolve));
  await consumer.connect();
  await consumer.subscribe({ topic: TOPIC, fromBeginning: true });
  await consumer.run({
    eachBatch: async ({ batch }) => {
      bytes.read += batch.messages.length * VALUE.length;
    },
  });
  await ended;
  await consumer.disconnect();
}

/** The kernel's high-water mark, which misses no peak. */
function peakMegabytes(pid: number): number {
  const [, kibibytes] = /VmHWM:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))!;
  return Math.round((Number(kibibytes) * 1024) / 1e6);
}
