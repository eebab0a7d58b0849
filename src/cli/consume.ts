/** `flotilla consume`: prints records of a topic. It joins no group and commits nothing. */
import { once } from 'node:events';
import { type Command, InvalidArgumentError, Option } from 'commander';
import { bufferOf } from '../client/bytes-as-text.ts';
import type { KafkaClient } from '../client/kafka-client.ts';
import { ISOLATION_LEVELS, type Isolation, type OffsetSpec, requireOffsets } from '../client/list-offsets.ts';
import type { ReadRange } from '../client/read-partitions.ts';
import { partitionsOf, type TopicPartition } from '../client/topic-partition.ts';
import type { LogRecord } from '../kafka-protocol/records.ts';
import { nodeClock } from '../node/node-time.ts';
import { counted } from '../std/counted.ts';
import { addConnectionOptions, type ConnectionOptions, withClient } from './connection-options.ts';
import { partitionList, someText, timeOf, wholeNumber } from './option-values.ts';
import { recordToJson } from './record-json.ts';
import { recordLine } from './record-line.ts';
import { hint, isTerminal, printableLines, printError } from './terminal.ts';

type Bound = OffsetSpec | { readonly offset: number };

interface ConsumeOptions extends ConnectionOptions {
  readonly from?: Bound;
  readonly until?: Bound;
  readonly last?: number;
  readonly follow?: boolean;
  readonly partition?: readonly number[];
  readonly key?: Buffer;
  readonly contains?: Buffer;
  readonly limit?: number;
  readonly isolation: Isolation;
  readonly keySeparator?: string;
  readonly json?: boolean;
}

type Format = (source: TopicPartition, records: readonly LogRecord[]) => string | Uint8Array;

const NOTHING = Buffer.alloc(0);
const NEWLINE = Buffer.from('\n');

export function addConsumeCommand(program: Command): void {
  const bytes = (text: string): Buffer => Buffer.from(text);
  const command = program
    .command('consume')
    .description('print the records of a topic')
    .argument('<TOPIC>')
    .option('--from <POSITION>', 'earliest, latest, an offset, a time (2030-01-31T12:00Z) or an age (15m)', parseBound)
    .option('--until <POSITION>', 'stop before this offset, time or age', parseBound)
    .addOption(
      new Option('--last <N>', 'start N offsets before the end of each partition')
        .argParser(wholeNumber(0))
        .conflicts('from'),
    )
    .addOption(new Option('-f, --follow', 'wait for new records; starts at the end by default').conflicts('until'))
    .option('--partition <N,...>', 'only these partitions', partitionList)
    .option('--key <TEXT>', 'only records with this key', bytes)
    .option('--contains <TEXT>', 'only records with this text in the key, the value or a header', bytes)
    .option('-n, --limit <N>', 'stop after N records', wholeNumber(1))
    .addOption(
      new Option('--isolation <LEVEL>', 'read_uncommitted includes open and aborted transactions')
        .choices(Object.keys(ISOLATION_LEVELS))
        .default('read_committed'),
    )
    .option('--key-separator <TEXT>', 'print only the key and value, separated by this text', someText)
    .addOption(new Option('--json', 'print each record as one line of JSON').conflicts('keySeparator'));
  addConnectionOptions(command).action((topic: string, options: ConsumeOptions) =>
    withClient(options, (client) => consume(client, topic, options)),
  );
}

function parseBound(text: string): Bound {
  if (text === 'earliest' || text === 'latest') return text;
  const bound = /^\d{1,15}$/.test(text) ? { offset: Number(text) } : timeOf(text, nodeClock.wallMs());
  if (bound !== undefined) return bound;
  throw new InvalidArgumentError(
    'Expected earliest, latest, an offset, a time such as 2030-01-31T12:00:00Z, or an age such as 90s, 15m, 2h or 7d.',
  );
}

async function consume(client: KafkaClient, topic: string, options: ConsumeOptions): Promise<void> {
  // Imported lazily, so that other commands do not load the native codecs.
  const { readPartitions } = await import('../client/read-partitions.ts');
  const { isolation, follow, limit = Number.POSITIVE_INFINITY } = options;
  const ranges = await rangesOf(client, await partitionsOf(client, topic, options.partition), options);
  const format = formatOf(ranges, options);
  const sought = options.key ?? options.contains;
  const mayMatch = sought && ((records: Buffer) => records.includes(sought));
  if (follow) hint(`Following ${topic}; press Ctrl-C to stop`);
  let printed = 0;
  for await (const piece of readPartitions(client, ranges, { isolation, mayMatch })) {
    const records = piece.records.filter((record) => matches(record, options)).slice(0, limit - printed);
    printed += records.length;
    if (records.length > 0 && !(await write(format(piece, records)))) return;
    if (printed === limit) return;
    if (piece.problem !== undefined) {
      printError(`flotilla: ${piece.problem}`);
      process.exitCode = 1;
    }
  }
  hint(`${counted(printed, 'record')} in ${counted(ranges.length, 'partition')}`);
}

async function rangesOf(
  client: KafkaClient,
  partitions: readonly TopicPartition[],
  { follow, from = follow ? 'latest' : 'earliest', until = 'latest', last, isolation }: ConsumeOptions,
): Promise<ReadRange[]> {
  const ask = (place: OffsetSpec): Promise<number[]> => requireOffsets(client, partitions, place, { isolation });
  const [earliest, latest] = await Promise.all([ask('earliest'), ask('latest')]);
  const offsetsOf = async (bound: Bound): Promise<number[]> => {
    if (typeof bound === 'string') return { earliest, latest }[bound];
    return typeof bound === 'number' ? ask(bound) : latest.map((end) => Math.min(end, bound.offset));
  };
  const ends = await offsetsOf(until);
  const starts = last === undefined ? await offsetsOf(from) : ends.map((end) => end - last);
  return partitions.map((partition, index) => ({
    ...partition,
    from: Math.max(starts[index]!, earliest[index]!),
    to: follow ? undefined : ends[index],
  }));
}

function matches(record: LogRecord, { key, contains }: ConsumeOptions): boolean {
  if (key !== undefined && (record.key === null || !key.equals(record.key))) return false;
  if (contains === undefined) return true;
  const parts = [record.key, record.value, ...record.headers.flatMap((each) => [Buffer.from(each.key), each.value])];
  return parts.some((part) => part !== null && bufferOf(part).includes(contains));
}

function formatOf(ranges: readonly ReadRange[], { json, keySeparator }: ConsumeOptions): Format {
  if (json) return (source, records) => records.map((record) => `${recordToJson(source, record)}\n`).join('');
  if (isTerminal && keySeparator === undefined) {
    const width = Math.max(...ranges.map(({ partition, from, to = 10 * from }) => `${partition}@${to}`.length));
    return (source, records) => records.map((record) => `${recordLine(source, record, width)}\n`).join('');
  }
  const separator = keySeparator === undefined ? undefined : Buffer.from(keySeparator);
  return (_source, records) => {
    const parts: Uint8Array[] = [];
    for (const { key, value } of records) {
      if (separator !== undefined) parts.push(key ?? NOTHING, separator);
      parts.push(value ?? NOTHING, NEWLINE);
    }
    return Buffer.concat(parts);
  };
}

/** Applies backpressure. Returns false when the pipe is closed, as after `| head`. */
async function write(output: string | Uint8Array): Promise<boolean> {
  try {
    // A pipe gets the raw bytes.
    if (!process.stdout.write(isTerminal ? printableLines(Buffer.from(output).toString()) : output))
      await once(process.stdout, 'drain');
    return true;
  } catch {
    return false;
  }
}
