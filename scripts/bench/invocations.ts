/**
 * `npx tsx scripts/bench/invocations.ts`: like a serverless function, each invocation connects an idempotent kafkajs
 * producer, sends one record to the same partition and disconnects. Exits with 1 unless the rate is held, no producer
 * is rejected, and each record is stored once.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import kafkajs, { type Kafka } from 'kafkajs';
import { messageOf } from '../../src/std/message-of.ts';
import { createTopic } from '../../test/support/clients/raw-client.ts';
import { type BenchCluster, clusterCommand, withCluster } from './bench-cluster.ts';

const TOPIC = 'invocations';
const LAST = 'last';
/** Keeps a machine that cannot hold the rate from running out of sockets. */
const RUNNING_MAX = 200;
const RATE_SHARE_MIN = 0.99;

const options = clusterCommand('invocations')
  .option('--rate <N>', 'new producers a second', Number, 100)
  .option('--minutes <M>', 'duration', Number, 15)
  .parse()
  .opts<{ rate: number; minutes: number; port: number; main: string }>();

async function invoke(kafka: Kafka, value: string): Promise<void> {
  const producer = kafka.producer({ idempotent: true, createPartitioner: kafkajs.Partitioners.DefaultPartitioner });
  try {
    await producer.connect();
    await producer.send({ topic: TOPIC, messages: [{ key: 'key', value }] });
  } finally {
    await producer.disconnect();
  }
}

/** How often each invocation's record is stored. */
async function countCopies(kafka: Kafka, total: number): Promise<Uint32Array> {
  await invoke(kafka, LAST);
  const copies = new Uint32Array(total);
  const consumer = kafka.consumer({ groupId: TOPIC });
  await consumer.connect();
  await consumer.subscribe({ topic: TOPIC, fromBeginning: true });
  await new Promise<void>((resolve, reject) => {
    const eachMessage = async ({ message }: kafkajs.EachMessagePayload): Promise<void> => {
      if (`${message.value}` === LAST) resolve();
      else copies[Number(`${message.value}`)]!++;
    };
    consumer.run({ eachMessage }).catch(reject);
  });
  await consumer.disconnect();
  return copies;
}

/** One value for each broker. */
function limitMetric(cluster: BenchCluster, name: string): Promise<number[]> {
  const pattern = new RegExp(`^flotilla_limit_${name}\\{.*limit="producer-states".*\\} (\\d+)`, 'm');
  const read = async (id: number): Promise<number> => {
    const response = await fetch(`http://${cluster.address(id, 'http')}/metrics`);
    return Number(pattern.exec(await response.text())?.[1]);
  };
  return Promise.all(cluster.ids.map(read));
}

async function measure(cluster: BenchCluster): Promise<void> {
  await createTopic(cluster.endpoints[0]!, { name: TOPIC, partitions: 1, replicationFactor: 3 });
  const brokers = cluster.ids.map((id) => cluster.address(id, 'kafka'));
  const kafka = new kafkajs.Kafka({ brokers, clientId: 'function', logLevel: kafkajs.logLevel.NOTHING });
  const total = Math.round(options.rate * options.minutes * 60);
  const running = new Set<Promise<unknown>>();
  const failures: string[] = [];
  const durationsMs = new Float64Array(total);
  const startedMs = performance.now();
  for (let number = 0; number < total; number++) {
    const dueMs = startedMs + (1000 * number) / options.rate;
    if (dueMs > performance.now()) await sleep(dueMs - performance.now());
    if (running.size >= RUNNING_MAX) await Promise.race(running);
    const invocation = invoke(kafka, `${number}`)
      .catch((error: unknown) => failures.push(messageOf(error)))
      .finally(() => {
        durationsMs[number] = performance.now() - dueMs;
        running.delete(invocation);
      });
    running.add(invocation);
  }
  await Promise.all(running);
  const rate = (1000 * total) / (performance.now() - startedMs);
  const rejections = (await limitMetric(cluster, 'rejections_total')).reduce((sum, count) => sum + count);
  const [p50, p99, longest] = [0.5, 0.99, 1].map((share) =>
    durationsMs.sort()[Math.ceil(share * total) - 1]!.toFixed(0),
  );
  console.log(`${total} producers at ${rate.toFixed(1)} a second: p50 ${p50} ms, p99 ${p99} ms, longest ${longest} ms`);
  console.log(
    `${rejections} batches rejected by the limit, ${failures.length} invocations failed`,
    ...new Set(failures),
  );
  console.log(`producer states at the end: ${(await limitMetric(cluster, 'used')).join(', ')}`);
  console.log(`highest RSS: ${cluster.ids.map((id) => cluster.peakRssMb(id).toFixed(0)).join(', ')} MB`);
  const once = (await countCopies(kafka, total)).filter((count) => count === 1).length;
  console.log(`records stored exactly once: ${once} of ${total}`);
  const isMet = rate >= RATE_SHARE_MIN * options.rate && rejections === 0 && failures.length === 0 && once === total;
  if (!isMet) process.exitCode = 1;
}

await withCluster(options, measure);
