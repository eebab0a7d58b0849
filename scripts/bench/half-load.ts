/** A load of half the maximum throughput. The maximum is measured first, with the same requests. */
import { produceApi } from '../../src/kafka-protocol/messages/produce.ts';
import { encodeRecordBatch } from '../../src/kafka-protocol/records.ts';
import { shareOut } from '../../test/support/clients/leader-lanes.ts';
import { openConnection } from '../../test/support/clients/raw-client.ts';
import { Histogram, type Quantiles } from './histogram.ts';
import { type CpuUsage, usageBetween } from './machine.ts';
import { openLoop } from './open-loop.ts';
import { produceThroughput, type ThroughputResult } from './produce-throughput.ts';
import { type Context, sleep, syncDisks } from './workload.ts';

const HALF = { partitions: 12, recordBytes: 1024, batchBytes: 16 * 1024, inFlight: 5 };
const PRODUCE_VERSION = 7;
/** Lets the brokers finish the background work of the previous load. */
const CALM_MS = 5_000;

export interface HalfResult {
  readonly acknowledged: Quantiles;
  readonly errors: ReadonlyMap<number, number>;
  readonly usage: CpuUsage;
  readonly bytes: number;
}

export async function maximumOfHalf(context: Context, heatSeconds: number): Promise<ThroughputResult> {
  const { topic, leaders } = await context.createTopic(HALF.partitions);
  const maximum = await produceThroughput(
    { leaders },
    {
      ...HALF,
      topic,
      durationMs: context.seconds * 1000,
      warmupMs: heatSeconds * 1000,
      partitionsPerRequest: HALF.partitions,
      takeSnapshot: () => context.takeSnapshot(),
    },
  );
  await context.deleteTopics();
  return maximum;
}

/** Open loop at half of `maximumPerSecond`, on a topic of its own. */
export async function runAtHalf(
  context: Context,
  maximumPerSecond: number,
  { seconds, configs = {} }: { readonly seconds: number; readonly configs?: Readonly<Record<string, string>> },
): Promise<HalfResult> {
  await syncDisks();
  const { topic, leaders } = await context.createTopic(HALF.partitions, { configs });
  await sleep(CALM_MS);
  const recordsPerBatch = HALF.batchBytes / HALF.recordBytes;
  const value = Buffer.alloc(HALF.recordBytes, 'x');
  const timestamp = Date.now();
  const records = encodeRecordBatch(Array.from({ length: recordsPerBatch }, () => ({ timestamp, value })));
  const senders = await Promise.all(
    shareOut({ leaders }, 1).map(async ({ endpoint, partitions }) => ({
      connection: await openConnection(endpoint),
      partitionData: partitions.map((index) => ({ index, records })),
    })),
  );
  const recordsPerRequest = (HALF.partitions * recordsPerBatch) / senders.length;
  const perSecond = maximumPerSecond / 2 / recordsPerRequest;
  const warmup = Math.floor(context.warmupSeconds * perSecond);
  const total = warmup + Math.floor(seconds * perSecond);
  const histogram = new Histogram();
  const errors = new Map<number, number>();
  let answered = 0;
  let before = context.takeSnapshot();
  await new Promise<void>((resolve, reject) => {
    openLoop({ perSecond, total }, (index, dueMs) => {
      if (index === warmup) before = context.takeSnapshot();
      const { connection, partitionData } = senders[index % senders.length]!;
      connection.send(
        produceApi,
        PRODUCE_VERSION,
        { acks: -1, timeoutMs: 30_000, topicData: [{ name: topic, partitionData }] },
        ({ responses }) => {
          for (const { errorCode } of responses.flatMap(({ partitionResponses }) => partitionResponses)) {
            if (errorCode !== 0) errors.set(errorCode, (errors.get(errorCode) ?? 0) + 1);
          }
          if (index >= warmup) histogram.record(performance.now() - dueMs);
          answered += 1;
          if (answered === total) resolve();
        },
        reject,
      );
    }).catch(reject);
  });
  const usage = usageBetween(before, context.takeSnapshot());
  for (const { connection } of senders) connection.close();
  return {
    acknowledged: histogram.quantiles(),
    errors,
    usage,
    bytes: (total - warmup) * recordsPerRequest * HALF.recordBytes,
  };
}
