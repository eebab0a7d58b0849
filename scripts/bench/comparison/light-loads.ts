/** Loads whose clients cost almost nothing. On a small machine, the CPU time of real clients hides the brokers. */
import { type CpuUsage, usageBetween } from '../machine.ts';
import { evictFiles } from '../page-cache.ts';
import { produceThroughput } from '../produce-throughput.ts';
import { type Context, type Figure, type Outcome, sleep, syncDisks } from '../workload.ts';
import { brokersCpu, megabytesPerSecond, remarkOf } from '../workloads/figures.ts';
import { LightReader } from './light-reader.ts';
import type { Transport } from './tls.ts';
import { RECORD_BYTES, topicsOf } from './topics.ts';

const WRITES = { recordBytes: RECORD_BYTES, batchBytes: 64 * 1024, partitionsPerRequest: 8, inFlight: 5 };
/** Readers that get less than this share of what is written have not kept up. */
const READ_SHARE_MIN = 0.9;

export async function readCached(context: Context, transport: Transport = 'plaintext'): Promise<Outcome> {
  const reader = new LightReader(topicsOf(context).backlog, 'rewind', transport);
  return whileReading(context, [reader], async () => {
    await sleep(context.warmupSeconds * 1000);
    return measureReader(context, reader, () => sleep(context.seconds * 1000));
  });
}

export async function readFromDisk(context: Context): Promise<Outcome> {
  const { backlog } = topicsOf(context);
  const { dataDirectory, endpoints } = context.system;
  const reader = new LightReader(backlog, 'finish');
  await evictFiles(dataDirectory!, backlog);
  return measureReader(context, reader, () => reader.run(endpoints[0]!));
}

/** The figures are for the bytes written, and the CPU time includes serving the readers. */
export async function writeBatches(context: Context, partitions: number, readerCount = 0): Promise<Outcome> {
  const target = await context.createTopic(partitions);
  const readers = Array.from({ length: readerCount }, () => new LightReader(target.topic, 'wait'));
  const readBytes: number[] = [];
  const { records, before, after, errors } = await whileReading(context, readers, () =>
    produceThroughput(target, {
      ...WRITES,
      topic: target.topic,
      durationMs: context.seconds * 1000,
      warmupMs: context.warmupSeconds * 1000,
      takeSnapshot: () => {
        readBytes.push(readers.reduce((sum, { bytes }) => sum + bytes, 0));
        return context.takeSnapshot();
      },
    }),
  );
  const usage = usageBetween(before, after);
  const bytes = records * RECORD_BYTES;
  const isLagging = readBytes[1]! - readBytes[0]! < READ_SHARE_MIN * readerCount * bytes;
  return { usage, figures: figuresOf(usage, bytes), remark: isLagging ? 'the readers fell behind' : remarkOf(errors) };
}

/** Counts the time until a sync has ended too. There is no warm-up, whose writes that sync would include. */
export async function writeDurably(context: Context, partitions: number): Promise<Outcome> {
  const target = await context.createTopic(partitions);
  await syncDisks();
  const { records, before, errors } = await produceThroughput(target, {
    ...WRITES,
    topic: target.topic,
    durationMs: context.seconds * 1000,
    warmupMs: 0,
    takeSnapshot: () => context.takeSnapshot(),
  });
  await syncDisks();
  const usage = usageBetween(before, context.takeSnapshot());
  const rate = megabytesPerSecond((records * RECORD_BYTES) / usage.elapsedMs / 1000, 'throughput');
  return { usage, figures: [rate], remark: remarkOf(errors) };
}

async function whileReading<Result>(
  { system }: Context,
  readers: readonly LightReader[],
  work: () => Promise<Result>,
): Promise<Result> {
  const stop = (): void => {
    for (const reader of readers) reader.stop();
  };
  const reading = readers.map((reader) => reader.run(system.endpoints[0]!));
  const [result] = await Promise.all([work().finally(stop), ...reading]);
  return result;
}

async function measureReader(context: Context, reader: LightReader, work: () => Promise<void>): Promise<Outcome> {
  const before = context.takeSnapshot();
  const bytesBefore = reader.bytes;
  await work();
  const usage = usageBetween(before, context.takeSnapshot());
  return { usage, figures: figuresOf(usage, reader.bytes - bytesBefore) };
}

function figuresOf(usage: CpuUsage, bytes: number): Figure[] {
  return [megabytesPerSecond(bytes / usage.elapsedMs / 1000, 'throughput'), brokersCpu(usage, bytes, 'CPU')];
}
