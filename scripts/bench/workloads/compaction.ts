/** Compaction of one partition: with more keys than fit its table, its effect on producers, and its disk use. */
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { BROKER_PROPERTIES } from '../../../src/broker/config/broker-properties.ts';
import { incrementalAlterConfigsApi } from '../../../src/kafka-protocol/messages/incremental-alter-configs.ts';
import { produceApi } from '../../../src/kafka-protocol/messages/produce.ts';
import { encodeRecordBatch } from '../../../src/kafka-protocol/records.ts';
import { SeededRandom } from '../../../src/std/seeded-random.ts';
import { committedRecords } from '../../../test/support/clients/committed-records.ts';
import { Router } from '../../../test/support/clients/router.ts';
import { Histogram } from '../histogram.ts';
import { rssMegabytesOf, usageBetween } from '../machine.ts';
import { produceLatency } from '../produce-latency.ts';
import { type Context, type Figure, type Outcome, sleep, syncDisks, type Workload } from '../workload.ts';
import { quantiles } from './figures.ts';
import { metricOf } from './lifecycle.ts';

const KEY_BYTES = 10;
const BATCH_BYTES = 64 * 1024;
const TIMEOUT_MS = 60_000;
const TOPIC_RESOURCE = 2;
const BROKER_RESOURCE = 4;
const RATE = 'log.cleaner.io.max.bytes.per.second';
/** So that all three replicas begin at the same time, and soon. */
const PROMPT = ['log.cleaner.backoff.ms=500'];

const lower = (name: string, unit: string, value: number): Figure => ({ name, unit, better: 'lower', value });

/** Keys are numbers, and values start with a version number. */
class KeyedPartition {
  readonly #context: Context;
  readonly #router: Router;
  readonly #place: { readonly topic: string; readonly partition: number };
  readonly #valueBytes: number;

  private constructor(context: Context, topic: string, valueBytes: number) {
    const bootstrap = context.system.endpoints;
    this.#context = context;
    this.#router = new Router({ bootstrap, requestTimeoutMs: TIMEOUT_MS, deliveryTimeoutMs: TIMEOUT_MS });
    this.#place = { topic, partition: 0 };
    this.#valueBytes = valueBytes;
  }

  /** Nothing is compacted before {@link compact}. */
  static async create(context: Context, valueBytes: number): Promise<KeyedPartition> {
    return new KeyedPartition(context, (await context.createTopic(1, { ready: 'empty' })).topic, valueBytes);
  }

  /** Resolves to the bytes written. */
  async write(count: number, keyOf: (index: number) => number, version: number): Promise<number> {
    const value = Buffer.from(`${version}`.padEnd(this.#valueBytes));
    const perBatch = Math.floor(BATCH_BYTES / (KEY_BYTES + value.length));
    let bytes = 0;
    for (let first = 0; first < count; first += perBatch) {
      const timestamp = Date.now();
      const records = encodeRecordBatch(
        Array.from({ length: Math.min(perBatch, count - first) }, (_, index) => {
          return { timestamp, key: Buffer.from(`${keyOf(first + index)}`.padStart(KEY_BYTES)), value };
        }),
      );
      bytes += records.length;
      const topicData = [{ name: this.#place.topic, partitionData: [{ index: 0, records }] }];
      await this.#router.ask(this.#place, {
        api: produceApi,
        version: 7,
        body: { acks: -1, timeoutMs: TIMEOUT_MS, topicData },
        codeOf: ({ responses }) => responses[0]!.partitionResponses[0]!.errorCode,
      });
    }
    return bytes;
  }

  compact(): Promise<void> {
    return this.#set(TOPIC_RESOURCE, this.#place.topic, 'cleanup.policy', 'compact');
  }

  pace(bytesPerSecond: number): Promise<void> {
    return this.#set(BROKER_RESOURCE, '', RATE, `${bytesPerSecond}`);
  }

  async #set(resourceType: number, resourceName: string, name: string, value: string): Promise<void> {
    const resources = [{ resourceType, resourceName, configs: [{ name, configOperation: 0, value }] }];
    await this.#router.ask(this.#place, {
      api: incrementalAlterConfigsApi,
      version: 1,
      body: { resources, validateOnly: false },
      codeOf: ({ responses }) => responses[0]!.errorCode,
    });
  }

  /** Throws unless each key is there once, in this version. */
  async expect(keys: number, version: number): Promise<void> {
    const found = new Uint8Array(keys);
    for await (const { records } of committedRecords(this.#router, this.#place)) {
      for (const [offset, key, value] of records) {
        const isRight = found[Number(key)] === 0 && Number(value) === version;
        if (!isRight) throw new Error(`Offset ${offset} with key ${key} should be gone`);
        found[Number(key)] = 1;
      }
    }
    if (found.includes(0)) throw new Error(`Key ${found.indexOf(0)} is lost`);
  }

  /** The size of broker 1's replica, including temporary files and those awaiting deletion. */
  diskBytes(): number {
    const topics = join(this.#context.system.dataDirectory!, 'broker-1/data/topics');
    const replica = join(topics, readdirSync(topics).find((name) => name.startsWith(`${this.#place.topic}-`))!);
    const sizeOf = (name: string) => statSync(join(replica, name), { throwIfNoEntry: false })?.size ?? 0;
    return readdirSync(replica).reduce((sum, name) => sum + sizeOf(name), 0);
  }
}

/** By broker. */
function cleanerMetric(context: Context, name: string): Promise<(number | undefined)[]> {
  const brokers = [...context.system.pids().keys()];
  return Promise.all(brokers.map((broker) => metricOf(context, broker, `flotilla_log_cleaner_${name}_total`)));
}

async function runManyKeys(context: Context, keys: number): Promise<Outcome> {
  await context.system.start(PROMPT);
  const partition = await KeyedPartition.create(context, 10);
  await partition.write(keys / 10, (index) => 10 * index, 1);
  await partition.write(keys, (index) => index, 2);
  const rssBefore = Math.max(...rssMegabytesOf(context.pids));
  let rssMax = rssBefore;
  const [before, startMs] = [context.takeSnapshot(), performance.now()];
  await partition.compact();
  while ((await cleanerMetric(context, 'runs')).includes(0)) {
    rssMax = Math.max(rssMax, ...rssMegabytesOf(context.pids));
    await sleep(1_000);
  }
  const [usage, tookMs] = [usageBetween(before, context.takeSnapshot()), performance.now() - startMs];
  await partition.expect(keys, 2);
  const figures = [
    lower('all replicas compacted', 's', tookMs / 1000),
    lower('CPU of a broker', 's', usage.brokersSeconds / context.pids.length),
    lower('RSS of the largest broker before', 'MB', rssBefore),
    lower('RSS of the largest broker', 'MB', rssMax),
  ];
  return { usage, figures };
}

/** Compaction is paused and resumed every two seconds, so that noise affects both measurements. */
async function runBeside(context: Context): Promise<Outcome> {
  await context.system.start(PROMPT);
  const partition = await KeyedPartition.create(context, 100);
  const random = new SeededRandom(1);
  const records = 80_000 * context.seconds;
  await partition.write(records, () => random.below(records / 2), 1);
  await syncDisks();
  const target = await context.createTopic(1, { ready: 'empty' });
  const takeSnapshot = () => context.takeSnapshot();
  const load = { topic: target.topic, recordBytes: 1024, recordsPerSecond: 1_000, consume: false, takeSnapshot };
  await produceLatency(target, { ...load, warmupMs: 0, durationMs: 2_000 * context.seconds });
  const [alone, beside] = [new Histogram(), new Histogram()];
  const usualRate = Number(BROKER_PROPERTIES[RATE].defaultText);
  const before = takeSnapshot();
  await partition.compact();
  do {
    for (const [acknowledged, rate] of [
      [beside, usualRate],
      [alone, usualRate / 64],
    ] as const) {
      await partition.pace(rate);
      await produceLatency(target, { ...load, warmupMs: 300, durationMs: 2_000, acknowledged });
    }
  } while ((await cleanerMetric(context, 'runs')).includes(0));
  return {
    usage: usageBetween(before, takeSnapshot()),
    figures: [
      ...quantiles('acknowledged', alone.quantiles()),
      ...quantiles('acknowledged beside it', beside.quantiles()),
    ],
  };
}

/** Every second, one in a hundred keys is written again. The first 40 seconds do not count. */
async function runUpserts(context: Context): Promise<Outcome> {
  const [keys, seconds] = [100_000, 260];
  await context.system.start();
  const partition = await KeyedPartition.create(context, 1024);
  await partition.compact();
  const liveBytes = await partition.write(keys, (index) => index, 0);
  const random = new SeededRandom(1);
  const shares: number[] = [];
  for (let second = 0; second < seconds; second++) {
    await Promise.all([partition.write(keys / 100, () => random.below(keys), second), sleep(1_000)]);
    if (second >= 40) shares.push(partition.diskBytes() / liveBytes);
  }
  const mean = shares.reduce((sum, share) => sum + share) / shares.length;
  const spread = { least: Math.min(...shares), mean, most: Math.max(...shares) };
  return { figures: Object.entries(spread).map(([name, share]) => lower(`disk over live data, ${name}`, 'x', share)) };
}

const OWN = { ownCluster: true, flotillaOnly: true, limitSeconds: 900 };

export const compaction: Workload = {
  name: 'compaction',
  about: 'Compaction of a partition: many keys, the latency of producers beside it, and the disk under steady upserts',
  everyday: false,
  cells: (scale) => {
    const millions = scale === 'short' ? 1 : 10;
    const manyKeys = (context: Context) => runManyKeys(context, millions * 1e6);
    return [
      { ...OWN, id: 'compaction-keys', label: `${millions} million keys`, roundsMax: 1, run: manyKeys },
      { ...OWN, id: 'compaction-beside', label: '1,000 records a second to another topic', run: runBeside },
      { ...OWN, id: 'compaction-upserts', label: '100 MB of live data', roundsMax: 1, run: runUpserts },
    ];
  },
};
