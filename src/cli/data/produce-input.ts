/** Writes a file or a stream to a topic. A file is checked first, and every failure reports what was written. */

import { type CompressionName, compressorOf } from '../../client/compressor.ts';
import { visibleTopicConfigs } from '../../client/configs.ts';
import { expectDelays } from '../../client/expect-delays.ts';
import { readFeatureLevel, whyIgnored } from '../../client/feature-level.ts';
import type { KafkaClient } from '../../client/kafka-client.ts';
import { Producer } from '../../client/producer.ts';
import { partitionsOf } from '../../client/topic-partition.ts';
import { type Input, openInput } from '../../node/open-input.ts';
import { counted } from '../../std/counted.ts';
import { BATCH_BYTES_MAX } from '../../std/size-limits.ts';
import { sizeText } from '../../std/size-text.ts';
import { hint, printError } from '../terminal.ts';
import { checkRunAt } from './check-run-at.ts';
import { checkTimestamps } from './check-timestamps.ts';
import { failWith } from './fail-with.ts';
import { ENCODING_ADVICE, type InputFormat, type InputRecord, inputRecords } from './input/input-records.ts';
import { mapLines } from './input/map-lines.ts';
import { onInterrupt } from './on-interrupt.ts';
import { ProduceTally } from './produce-tally.ts';
import { progressMeter } from './progress-meter.ts';
import type { SchemaEncoding } from './schemas/schema-encoding.ts';

export interface Production extends InputFormat, SchemaEncoding {
  readonly topic: string;
  /** `-` is standard input. */
  readonly file: string;
  readonly compression: CompressionName;
}

interface Job {
  readonly client: KafkaClient;
  readonly producer: Producer;
  readonly input: Input;
  readonly options: Production;
  readonly encode: ((record: InputRecord) => InputRecord) | undefined;
}

export async function produceInput(client: KafkaClient, options: Production): Promise<ProduceTally> {
  const { topic, file, partition, delay, runAt, priority = 'normal' } = options;
  const tally = new ProduceTally();
  const outcome = (): string => tally.describeFailure({ isWhole: options.input === 'whole' });
  // Exits at once: Ctrl-C also ends the program that feeds a pipe, and its last line may be cut off.
  const removeHandler = onInterrupt(() => {
    printError(`flotilla: Interrupted. ${outcome()}`);
    process.exit(1);
  });
  let input: Input | undefined;
  try {
    const compression = compressorOf(options.compression);
    input = await openInput(file);
    if (partition !== undefined) await partitionsOf(client, topic, [partition]);
    const hasSchema = (options.schema ?? options.keySchema) !== undefined;
    const encode = hasSchema
      ? await (await import('./schemas/schema-encoding.ts')).schemaEncoding(client, options)
      : undefined;
    const job = { client, producer: await Producer.open(client, topic, compression), input, options, encode };
    const delayMs = runAt === undefined ? delay : runAt - client.clock.wallMs();
    if (delayMs !== undefined) await expectDelays(client, topic, delayMs);
    const problem = priority !== 'normal' && whyIgnored('priority', (await readFeatureLevel(client)).before);
    if (problem) throw new Error(problem);
    if (input.bytes !== undefined) await check(job);
    await write(job, tally);
    return tally;
  } catch (error) {
    return failWith(outcome())(error);
  } finally {
    removeHandler();
    await input?.close();
  }
}

async function check({ client, producer, input, options, encode }: Job): Promise<void> {
  const { topic, file } = options;
  const config = await visibleTopicConfigs(client, topic);
  const bytesMax = Number(config.get('max.message.bytes') ?? BATCH_BYTES_MAX);
  const needsKey = config.get('cleanup.policy')?.includes('compact');
  const meter = progressMeter(client.clock);
  const chunks = metered(input, (bytes) => meter(`Checking ${file}`, bytes, input.bytes));
  const checkRecord = (record: InputRecord): void => {
    if (needsKey && !record.key) throw new Error(`The record has no key, which the compacted topic ${topic} requires`);
    if (!producer.fits(encode?.(record) ?? record, bytesMax))
      throw new Error(`The record is too large for ${topic}, which has max.message.bytes=${bytesMax}`);
  };
  const nowMs = Math.floor(client.clock.wallMs());
  const records = inputRecords(chunks, options, { nowMs: () => nowMs, onBlank() {} });
  for await (const _ of mapLines(checkRunAt(client, topic, checkTimestamps(client, options, records)), checkRecord));
}

async function write({ client, producer, input, options, encode }: Job, tally: ProduceTally): Promise<void> {
  const { topic, file } = options;
  const isTyped = file === '-' && process.stdin.isTTY;
  if (isTyped) hint(`Writing to ${topic}; press Ctrl-D to finish`);
  const meter = progressMeter(client.clock);
  const chunks = metered(input, (bytes) => {
    if (isTyped) return;
    meter(`Writing to ${topic}: ${counted(tally.records, 'record')}, ${sizeText(bytes)}`, bytes, input.bytes);
  });
  let blankLines = 0;
  let binaryLines = 0;
  const parsed = inputRecords(chunks, options, {
    nowMs: () => Math.floor(client.clock.wallMs()),
    onBlank: () => blankLines++,
    onBinary(line) {
      if (binaryLines++ > 0) return;
      const advice = `${ENCODING_ADVICE}, or confirm with --encoding binary`;
      printError(`flotilla: Line ${line} is not UTF-8 text, and is written unchanged. ${advice}`);
    },
  });
  const batches = checkRunAt(client, topic, checkTimestamps(client, options, parsed));
  for await (const records of encode === undefined ? batches : mapLines(batches, encode)) {
    if (records.length === 0) continue;
    tally.sending(records);
    tally.acknowledged(await producer.send(records));
  }
  if (blankLines > 0) printError(`Skipped ${counted(blankLines, 'blank line')}`);
}

async function* metered(input: Input, report: (bytes: number) => void): AsyncGenerator<Buffer> {
  let bytes = 0;
  for await (const chunk of input.chunks()) {
    yield chunk;
    bytes += chunk.length;
    report(bytes);
  }
}
