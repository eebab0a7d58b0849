/** `flotilla produce`: writes standard input as records. On failure it reports which lines were stored. */
import { type Command, Option } from 'commander';
import type { KafkaClient } from '../client/kafka-client.ts';
import type { OutgoingRecord, Stored } from '../client/producer.ts';
import { partitionsOf } from '../client/topic-partition.ts';
import type { RecordHeader } from '../kafka-protocol/record-cursor.ts';
import { counted } from '../std/counted.ts';
import { addConnectionOptions, type ConnectionOptions, withClient } from './connection-options.ts';
import { inputLines } from './input-lines.ts';
import { keyAndValue, someText, wholeNumber } from './option-values.ts';
import { recordFromJson } from './record-json.ts';
import { hint, print } from './terminal.ts';

interface ProduceOptions extends ConnectionOptions {
  readonly input: 'lines' | 'json' | 'whole';
  readonly key?: Buffer;
  readonly keySeparator?: string;
  readonly header?: readonly RecordHeader[];
  readonly partition?: number;
  readonly json?: boolean;
}

interface Written {
  readonly partition: number;
  readonly records: number;
  readonly firstOffset: number;
  readonly lastOffset: number;
}

export function addProduceCommand(program: Command): void {
  const command = program
    .command('produce')
    .description('write standard input to a topic, one record per line')
    .argument('<TOPIC>')
    .option('--key <TEXT>', 'the key of every record', (text) => Buffer.from(text))
    .addOption(
      new Option('--key-separator <TEXT>', 'split each line into a key and a value at this text')
        .argParser(someText)
        .conflicts('key'),
    )
    .option('--header <NAME=VALUE>', 'add a header to every record (repeatable)', collectHeader)
    .option('--partition <N>', 'write to this partition instead of partitioning by key', wholeNumber(0))
    .addOption(
      new Option(
        '--input <FORMAT>',
        'lines: one value per line; json: the output of consume --json; whole: all input as one value',
      )
        .choices(['lines', 'json', 'whole'])
        .default('lines'),
    )
    .option('--json', 'print the written offsets as JSON');
  addConnectionOptions(command).action((topic: string, options: ProduceOptions) =>
    withClient(options, (client) => produce(client, topic, options)),
  );
}

function collectHeader(text: string, previous: readonly RecordHeader[] = []): RecordHeader[] {
  const [key, value] = keyAndValue(text);
  return [...previous, { key, value: Buffer.from(value) }];
}

async function produce(client: KafkaClient, topic: string, options: ProduceOptions): Promise<void> {
  const { input, keySeparator, partition } = options;
  if (keySeparator !== undefined && input !== 'lines')
    throw new Error(`--input ${input} cannot be combined with --key-separator`);
  if (partition !== undefined) await partitionsOf(client, topic, [partition]);
  // Imported lazily, so that other commands do not load the native codecs.
  const { Producer } = await import('../client/producer.ts');
  const producer = await Producer.open(client, topic);
  if (process.stdin.isTTY) hint(`Writing to ${topic}; press Ctrl-D to finish`);
  const written = new Map<number, Written>();
  let sent = 0;
  let stored = 0;
  try {
    for await (const lines of inputLines(process.stdin, { isWhole: input === 'whole' })) {
      const { records, mistake } = parseLines(lines, options, Math.floor(client.clock.wallMs()));
      sent += records.length;
      for (const place of await producer.send(records)) note(written, place);
      stored = sent;
      if (mistake !== undefined) throw new Error(`Line ${stored + 1}: ${mistake}`);
    }
  } catch (error) {
    throw input === 'whole' ? error : new Error(`${(error as Error).message}. ${outcome(stored, sent)}`);
  }
  const partitions = [...written.values()].sort((a, b) => a.partition - b.partition);
  if (options.json) print(JSON.stringify({ topic, records: stored, partitions }));
  else print(`Wrote ${counted(stored, 'record')} to ${topic}${whereTo(partitions)}`);
}

/** Stops at the first invalid line. */
function parseLines(lines: readonly Buffer[], options: ProduceOptions, nowMs: number) {
  const records: OutgoingRecord[] = [];
  try {
    for (const line of lines) {
      const { timestamp, key, value, headers = [] } = parseLine(line, options, nowMs);
      const { header = [], partition } = options;
      records.push({ timestamp, key: options.key ?? key, value, headers: [...headers, ...header], partition });
    }
    return { records };
  } catch (error) {
    return { records, mistake: (error as Error).message };
  }
}

function parseLine(line: Buffer, { input, keySeparator }: ProduceOptions, timestamp: number): OutgoingRecord {
  if (input === 'json') return recordFromJson(line, timestamp);
  if (keySeparator === undefined) return { timestamp, value: line };
  const at = line.indexOf(keySeparator);
  if (at < 0) throw new Error(`There is no ${JSON.stringify(keySeparator)} between key and value`);
  return { timestamp, key: line.subarray(0, at), value: line.subarray(at + Buffer.byteLength(keySeparator)) };
}

function note(written: Map<number, Written>, { partition, offset }: Stored): void {
  const { records = 0, firstOffset = offset } = written.get(partition) ?? {};
  written.set(partition, { partition, records: records + 1, firstOffset, lastOffset: offset });
}

function outcome(stored: number, sent: number): string {
  if (sent === stored)
    return stored === 0 ? 'Nothing was written' : `Everything up to line ${stored} was written, and nothing after it`;
  const certain = stored === 0 ? '' : `Everything up to line ${stored} was written. `;
  return `${certain}Not acknowledged: ${span('line', stored + 1, sent)}`;
}

function whereTo(partitions: readonly Written[]): string {
  const [first] = partitions;
  if (first === undefined) return '';
  if (partitions.length > 1) return `, in ${partitions.length} partitions`;
  return `: partition ${first.partition}, ${span('offset', first.firstOffset, first.lastOffset)}`;
}

function span(noun: string, first: number, last: number): string {
  return first === last ? `${noun} ${first}` : `${noun}s ${first} to ${last}`;
}
