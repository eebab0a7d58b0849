/**
 * `npx tsx scripts/bench/many-producers.ts`: short-lived idempotent producers each write one record to a few
 * partitions. Exits with 1 if a broker exceeds max.producer.states, or if retries lose or duplicate a record.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Connection } from '../../src/client/connection.ts';
import { ErrorCode, errorName } from '../../src/kafka-protocol/error-codes.ts';
import { initProducerIdApi } from '../../src/kafka-protocol/messages/init-producer-id.ts';
import { produceApi } from '../../src/kafka-protocol/messages/produce.ts';
import { encodeRecordBatch } from '../../src/kafka-protocol/records.ts';
import { createTopic, leadersOf, openConnection, type TopicLeaders } from '../../test/support/clients/raw-client.ts';
import { type BenchCluster, clusterCommand, withCluster } from './bench-cluster.ts';
import { HEAP_ARGUMENTS, heapMb } from './live-heap.ts';

const TOPIC = 'many';
const AT_ONCE = 500;
const TIMEOUT_MS = 120_000;
const RETRY_MS = 1_000;
const SAMPLE_MS = 3_000;
/** Every nth producer resends its batches at the end. */
const REPEATED_EVERY = 100;
const RETRIABLE: readonly number[] = [
  ErrorCode.NOT_ENOUGH_REPLICAS,
  ErrorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND,
  ErrorCode.NOT_LEADER_OR_FOLLOWER,
  ErrorCode.REQUEST_TIMED_OUT,
];

const options = clusterCommand('many-producers')
  .option('--producers <N>', 'producers in all', Number, 100_000)
  .option('--partitions <N>', 'partitions of replication factor 3', Number, 1_000)
  .option('--each <N>', 'partitions that one producer writes to', Number, 10)
  .option('--limit <N>', 'max.producer.states', Number, 500_000)
  .parse()
  .opts<{ producers: number; partitions: number; each: number; limit: number; port: number; main: string }>();

interface Written {
  readonly records: Uint8Array;
  readonly partitions: readonly number[];
}

class Producers {
  /** Response counts by error name. */
  readonly answers = new Map<string, number>();
  readonly #connections: ReadonlyMap<number, Connection>;
  #leaders: TopicLeaders['leaders'];

  constructor(connections: ReadonlyMap<number, Connection>, { leaders }: TopicLeaders) {
    this.#connections = connections;
    this.#leaders = leaders;
  }

  follow({ leaders }: TopicLeaders): void {
    this.#leaders = leaders;
  }

  /** Runs one producer from initialization to its last record. */
  async live(number: number): Promise<Written> {
    const connection = [...this.#connections.values()][number % this.#connections.size]!;
    const asked = { transactionalId: null, transactionTimeoutMs: 0 };
    const { errorCode, producerId } = await connection.request(initProducerIdApi, 1, asked, TIMEOUT_MS);
    if (errorCode !== ErrorCode.NONE) return sleep(RETRY_MS).then(() => this.live(number));
    const record = { timestamp: Date.now(), value: Buffer.from(`${number}`) };
    const written = {
      records: encodeRecordBatch([record], { producerId, producerEpoch: 0, baseSequence: 0 }),
      partitions: Array.from({ length: options.each }, (_, at) => (number * options.each + at) % options.partitions),
    };
    await this.send(written);
    return written;
  }

  async send({ records, partitions }: Written): Promise<void> {
    const again: number[] = [];
    const requests = Array.from(
      Map.groupBy(partitions, (index) => this.#leaders.get(index)!.port),
      async ([port, led]) => {
        const topicData = [{ name: TOPIC, partitionData: led.map((index) => ({ index, records })) }];
        const body = { acks: -1, timeoutMs: TIMEOUT_MS / 2, topicData };
        const { responses } = await this.#connections.get(port)!.request(produceApi, 7, body, TIMEOUT_MS);
        for (const { index, errorCode } of responses[0]!.partitionResponses) {
          this.answers.set(errorName(errorCode), (this.answers.get(errorName(errorCode)) ?? 0) + 1);
          if (RETRIABLE.includes(errorCode)) again.push(index);
        }
      },
    );
    await Promise.all(requests);
    if (again.length > 0) await sleep(RETRY_MS).then(() => this.send({ records, partitions: again }));
  }

  report(): string {
    const text = Array.from(this.answers, ([name, count]) => `${count} ${name}`).join(', ');
    this.answers.clear();
    return text;
  }
}

function valuesOf(metrics: string, name: string): number[] {
  return Array.from(metrics.matchAll(new RegExp(`^${name}(?:\\{.*\\})? (\\S+)$`, 'gm')), ([, value]) => Number(value));
}

async function measure(cluster: BenchCluster): Promise<void> {
  const bootstrap = cluster.endpoints[0]!;
  const created = await createTopic(bootstrap, { name: TOPIC, partitions: options.partitions, replicationFactor: 3 });
  const connections = await Promise.all(
    cluster.endpoints.map(async (each) => [each.port, await openConnection(each)] as const),
  );
  const producers = new Producers(new Map(connections), created);
  const scrape = (): Promise<string[]> => Promise.all(cluster.ids.map((id) => cluster.metrics(id)));
  const [startedMs, cpuBefore] = [performance.now(), cluster.cpuSeconds()];
  const repeated: Written[] = [];
  let [next, ended, statesMax, heapBytesMax, isReported] = [0, 0, 0, 0, false];
  const lanes = Array.from({ length: AT_ONCE }, async () => {
    for (let number = next++; number < options.producers; number = next++) {
      const written = await producers.live(number);
      if (number % REPEATED_EVERY === 0) repeated.push(written);
      ended++;
    }
  });
  const watch = async (): Promise<void> => {
    while (ended < options.producers) {
      await sleep(SAMPLE_MS);
      const text = (await scrape()).join('');
      statesMax = Math.max(statesMax, ...valuesOf(text, 'flotilla_producer_states'));
      heapBytesMax = Math.max(heapBytesMax, ...valuesOf(text, 'flotilla_process_heap_used_bytes'));
      isReported ||= text.includes('code="producer-limit"');
      producers.follow(await leadersOf(bootstrap, TOPIC));
    }
  };
  await Promise.all([...lanes, watch()]);
  const seconds = (performance.now() - startedMs) / 1000;
  console.log(
    `${options.producers} producers: ${seconds.toFixed(0)} s, ${(cluster.cpuSeconds() - cpuBefore).toFixed(0)} CPU s of all brokers`,
  );
  console.log(`answers: ${producers.report()}`);
  console.log(`most states on a broker: ${statesMax} of ${options.limit}; doctor reported it: ${isReported}`);
  console.log(`largest heap: ${(heapBytesMax / 2 ** 20).toFixed(0)} MB`);
  console.log(`highest RSS: ${cluster.ids.map((id) => cluster.peakRssMb(id).toFixed(0)).join(', ')} MB`);
  const liveHeaps = await Promise.all(cluster.ids.map((id) => heapMb(cluster, id)));
  const statesLeft = valuesOf((await scrape()).join(''), 'flotilla_producer_states');
  console.log(`live heap at the end: ${liveHeaps.map(Math.round).join(', ')} MB, with ${statesLeft.join(', ')} states`);

  await Promise.all(repeated.map((written) => producers.send(written)));
  console.log(`answers to batches that were sent again: ${producers.report()}`);
  const stored = valuesOf((await scrape()).join(''), 'flotilla_partition_high_watermark').reduce(
    (sum, end) => sum + end,
    0,
  );
  console.log(`records: ${stored} of ${options.producers * options.each}`);
  for (const [, connection] of connections) connection.close();
  if (statesMax > options.limit || stored !== options.producers * options.each) process.exitCode = 1;
}

const properties = () => ({ 'max.producer.states': options.limit });
await withCluster({ ...options, nodeArguments: HEAP_ARGUMENTS, properties }, measure);
