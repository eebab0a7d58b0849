/** Reads ranges of partitions, and writes the records that match to standard output. */

import { bufferOf } from '../../client/bytes-as-text.ts';
import type { ReadRange } from '../../client/consumer/fetched-pieces.ts';
import { recordToJson } from '../../client/consumer/record-to-json.ts';
import type { KafkaClient } from '../../client/kafka-client.ts';
import type { Isolation } from '../../client/list-offsets.ts';
import { orNamesSchema } from '../../client/schemas/or-names-schema.ts';
import { type DecodedPiece, type DecodedRecord, RecordDecoder } from '../../client/schemas/record-decoder.ts';
import type { MessageFlags } from '../../client/schemas/topic-schema-configs.ts';
import { nameOf, type TopicPartition } from '../../client/topic-partition.ts';
import type { LogRecord } from '../../kafka-protocol/records.ts';
import { standardOutput } from '../../node/standard-output.ts';
import { counted } from '../../std/counted.ts';
import { hint, isTerminal, printableLines, printProblem, progress } from '../terminal.ts';
import { progressMeter } from './progress-meter.ts';
import { recordLine } from './record-line.ts';

export interface PrintOptions extends MessageFlags {
  readonly topics: readonly string[];
  readonly key?: Buffer;
  readonly contains?: Buffer;
  readonly limit?: number;
  readonly isolation: Isolation;
  readonly keySeparator?: string;
  readonly json?: boolean;
  readonly decode?: boolean;
}

/** Tracks how far each partition has been printed. With one, printing stops at offsets that cannot be read. */
export interface PrintTracker {
  readonly revoked: AbortSignal;
  advance(next: TopicPartition & { readonly offset: number }): void;
}

type Format = (source: TopicPartition, records: readonly DecodedRecord[]) => string | Uint8Array;

const REASONS_MAX = 10;
const NOTHING = Buffer.alloc(0);
const NEWLINE = Buffer.from('\n');

export class RecordPrinter {
  readonly #client: KafkaClient;
  readonly #options: PrintOptions;
  readonly #output = standardOutput();
  readonly #decoder: RecordDecoder | undefined;
  /** Why records were not decoded, for output that has no room for it. */
  readonly #reasons = new Set<string>();
  #printed = 0;

  constructor(client: KafkaClient, options: PrintOptions) {
    this.#client = client;
    this.#options = options;
    const decodes = options.decode ?? (isTerminal && options.json !== true);
    const expectsRegistry = options.decode === true;
    this.#decoder = decodes ? new RecordDecoder(client, { expectsRegistry, flags: options }) : undefined;
  }

  get printed(): number {
    return this.#printed;
  }

  /** Resolves to false if nothing more can be printed, as at the limit or after the output was closed. */
  async print(ranges: readonly ReadRange[], tracker?: PrintTracker): Promise<boolean> {
    const { limit = Number.POSITIVE_INFINITY } = this.#options;
    const format = formatOf(ranges, this.#options);
    for await (const piece of this.#read(ranges, tracker?.revoked)) {
      const { topic, partition, problem, from, next } = piece;
      const records = this.#matchesIn(piece).slice(0, limit - this.#printed);
      if (records.length > 0 && !(await this.#write(format(piece, records)))) return false;
      this.#printed += records.length;
      if (!isForPeople(this.#options)) this.#reportUndecoded(piece, records);
      const afterPrinted = records.length > 0 ? records.at(-1)!.offset + 1 : from;
      const isComplete = problem === undefined && records.length === piece.records.length;
      tracker?.advance({ topic, partition, offset: isComplete ? next : afterPrinted });
      if (this.#printed === limit) return false;
      if (problem === undefined) continue;
      const wouldSkip = tracker !== undefined && next > afterPrinted;
      printProblem(wouldSkip ? `${problem}. The group stops here; flotilla groups reset can skip offsets` : problem);
      if (wouldSkip) return false;
    }
    return true;
  }

  /** Yields the records that `print` would print, and reports only the offsets that cannot be read. */
  async *find(ranges: readonly ReadRange[]): AsyncGenerator<DecodedPiece> {
    for await (const piece of this.#read(ranges)) {
      if (piece.problem !== undefined) printProblem(piece.problem);
      yield { ...piece, records: this.#matchesIn(piece) };
    }
  }

  #matchesIn({ records }: DecodedPiece): DecodedRecord[] {
    return records.filter((record) =>
      [record, record.decoding?.stored].some((each) => each && matches(each, this.#options)),
    );
  }

  #reportUndecoded(source: TopicPartition, records: readonly DecodedRecord[]): void {
    for (const record of records) {
      const { offset, decoding } = record;
      const part = decoding?.value?.problem === undefined ? 'key' : 'value';
      const reason = decoding?.[part]?.problem;
      if (reason === undefined || this.#reasons.has(reason) || this.#reasons.size === REASONS_MAX) continue;
      this.#reasons.add(reason);
      const form = record[part] === decoding?.stored[part] ? 'as it is stored' : 'with field numbers';
      const text = `Offset ${offset} of ${nameOf(source)} is printed ${form}. ${reason}`;
      if (this.#options.decode === true) printProblem(text);
      else hint(text);
    }
  }

  /** Shows progress, and adds the offset at which each piece starts. */
  async *#read(
    ranges: readonly ReadRange[],
    signal?: AbortSignal,
  ): AsyncGenerator<DecodedPiece & { readonly from: number }> {
    // Imported lazily, so that other commands do not load the codecs.
    const { readPartitions } = await import('../../client/consumer/read-partitions.ts');
    const { isolation, key, contains, topics } = this.#options;
    const sought = key ?? contains;
    const includes = sought && ((records: Buffer) => records.includes(sought));
    const mayMatch = this.#decoder === undefined ? includes : orNamesSchema(includes);
    const positions = new Map(ranges.map((range) => [nameOf(range), range.from]));
    const total = ranges.reduce((sum, { from, to = from }) => sum + Math.max(0, to - from), 0);
    // The next program in a pipe may write to the same terminal.
    const meter = this.#output.isFile || (isTerminal && total > 0) ? progressMeter(this.#client.clock) : undefined;
    let done = 0;
    const stored = readPartitions(this.#client, ranges, { isolation, mayMatch, signal });
    for await (const piece of this.#decoder?.pieces(stored) ?? stored) {
      if (signal?.aborted) return;
      const from = positions.get(nameOf(piece))!;
      positions.set(nameOf(piece), piece.next);
      yield { ...piece, from };
      done += piece.next - from;
      const found = sought ? counted(this.#printed, 'match', 'matches') : counted(this.#printed, 'record');
      meter?.(`Reading ${topics.join(', ')}: ${found}`, done, total);
    }
  }

  /** A pipe or a file gets the raw bytes. */
  async #write(output: string | Uint8Array): Promise<boolean> {
    if (isTerminal) progress('');
    try {
      return await this.#output.write(isTerminal ? printableLines(Buffer.from(output).toString()) : output);
    } catch (error) {
      printProblem((error as Error).message);
      return false;
    }
  }
}

function matches(record: LogRecord, { key, contains }: PrintOptions): boolean {
  if (key !== undefined && (record.key === null || !key.equals(record.key))) return false;
  if (contains === undefined) return true;
  const parts = [record.key, record.value, ...record.headers.flatMap((each) => [Buffer.from(each.key), each.value])];
  return parts.some((part) => part !== null && bufferOf(part).includes(contains));
}

function isForPeople({ json, keySeparator }: PrintOptions): boolean {
  return isTerminal && json !== true && keySeparator === undefined;
}

function formatOf(ranges: readonly ReadRange[], options: PrintOptions): Format {
  const { json, keySeparator, topics } = options;
  if (json) return (source, records) => records.map((record) => `${recordToJson(source, record)}\n`).join('');
  if (isForPeople(options)) {
    const withTopic = topics.length > 1;
    const places = ranges.map((each) => `${withTopic ? nameOf(each) : each.partition}@${each.to ?? 10 * each.from}`);
    const width = Math.max(...places.map(({ length }) => length));
    return (source, records) => records.map((record) => `${recordLine(source, record, width, withTopic)}\n`).join('');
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
