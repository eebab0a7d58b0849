/** Parses the input of `flotilla produce` into batches of records, as it arrives. */

import { isUtf8 } from 'node:buffer';
import { changeHeaders } from '../../../client/operations/jobs/change-headers.ts';
import type { OutgoingRecord } from '../../../client/outgoing-record.ts';
import type { Priority } from '../../../kafka-protocol/job-kinds.ts';
import type { RecordHeader } from '../../../kafka-protocol/record-cursor.ts';
import { recordFromJson } from '../record-json.ts';
import { asUtf8 } from './as-utf8.ts';
import { type ColumnChoice, CsvColumns } from './csv-columns.ts';
import { csvRows } from './csv-rows.ts';
import { inputLines } from './input-lines.ts';
import { type Line, mapLines, type Numbered } from './map-lines.ts';

export interface InputFormat extends ColumnChoice {
  readonly input: 'lines' | 'json' | 'csv' | 'whole';
  /** A label that TextDecoder knows, or `binary`. */
  readonly encoding?: string;
  readonly skipLines?: number;
  readonly keySeparator?: string;
  readonly delimiter?: string;
  readonly columns?: readonly string[];
  readonly key?: Buffer;
  readonly header?: readonly RecordHeader[];
  readonly partition?: number;
  /** The milliseconds from the reading of each record until it is due. */
  readonly delay?: number;
  readonly runAt?: number;
  readonly priority?: Priority;
  /** Whether records keep the timestamps of the input. By default they do, unless retention would delete them. */
  readonly timestamps?: 'keep' | 'now';
}

export interface InputContext {
  nowMs(): number;
  onBlank(): void;
  /** If present, plain lines that are not text pass unchanged. Otherwise they are an error. */
  readonly onBinary?: ((line: number) => void) | undefined;
}

export type InputRecord = OutgoingRecord & Numbered;

export const ENCODING_ADVICE = 'Name its encoding, such as --encoding windows-1252';
const ZERO_BYTE = 'The input has a zero byte. Save it as UTF-8, or name its encoding, such as --encoding utf-16le';

export function inputRecords(
  chunks: AsyncIterable<Buffer>,
  format: InputFormat,
  context: InputContext,
): AsyncGenerator<InputRecord[]> {
  const { input, keySeparator, header = [], partition, delay, runAt, priority } = format;
  const complete = (line: number, record: Partial<OutgoingRecord>): InputRecord => {
    const { key, value } = record;
    const timestamp = (format.timestamps === 'now' ? undefined : record.timestamp) ?? context.nowMs();
    const given = record.headers?.concat(header) ?? header;
    const due = delay === undefined ? runAt : context.nowMs() + delay;
    const headers = changeHeaders(given, { due, priority });
    return { line, timestamp, key: format.key ?? key, value, headers, partition };
  };
  const lines = linesOf(chunks, format, context);
  if (input === 'csv') {
    let columns = format.columns && new CsvColumns(format.columns, format);
    return mapLines(csvRows(lines, format.delimiter), ({ line, cells }) => {
      if (cells.every((cell) => cell.trim() === '')) context.onBlank();
      else if (columns === undefined) columns = new CsvColumns(cells, format);
      else return complete(line, columns.recordOf(cells));
      return undefined;
    });
  }
  const separator = keySeparator === undefined ? undefined : Buffer.from(keySeparator);
  const keepsBlank = input === 'whole' || format.encoding === 'binary';
  return mapLines(lines, ({ line, bytes }) => {
    if (!keepsBlank && isBlank(bytes)) return void context.onBlank();
    return complete(line, input === 'json' ? recordFromJson(bytes, context.nowMs()) : split(bytes, separator));
  });
}

function linesOf(
  chunks: AsyncIterable<Buffer>,
  { input, encoding, skipLines = 0 }: InputFormat,
  { onBinary }: InputContext,
): AsyncGenerator<Line[]> {
  const isWhole = input === 'whole';
  const isBinary = encoding === 'binary' || (isWhole && encoding === undefined);
  const converted = isBinary ? chunks : asUtf8(chunks, encoding);
  if (isBinary || isWhole) return numbered(inputLines(converted, { isWhole }), skipLines);
  // The CSV parser splits rows at carriage returns, but only after lines are skipped.
  const rejectsReturns = input !== 'csv' || skipLines > 0;
  return mapLines(numbered(inputLines(converted, { rejectsReturns }), skipLines), (each) => {
    const { line, bytes } = each;
    if (isUtf8(bytes) && !bytes.includes(0)) {
      // Files that were joined with cat have a byte order mark each.
      return bytes[0] === 0xef && bytes[1] === 0xbb && bytes[2] === 0xbf ? { line, bytes: bytes.subarray(3) } : each;
    }
    const problem = bytes.includes(0) ? ZERO_BYTE : `The input is not UTF-8 text. ${ENCODING_ADVICE}`;
    if (input !== 'lines') throw new Error(problem);
    if (onBinary === undefined)
      throw new Error(`${problem}, or keep its bytes with --encoding binary or --input whole`);
    onBinary(line);
    return each;
  });
}

async function* numbered(batches: AsyncIterable<Buffer[]>, skipped: number): AsyncGenerator<Line[]> {
  let count = 0;
  for await (const batch of batches)
    yield batch.map((bytes) => ({ line: ++count, bytes })).filter(({ line }) => line > skipped);
}

function isBlank(line: Buffer): boolean {
  return line.every((byte) => byte === 0x20 || byte === 0x09);
}

function split(line: Buffer, separator: Buffer | undefined): Partial<OutgoingRecord> {
  if (separator === undefined) return { value: line };
  const at = line.indexOf(separator);
  if (at < 0) throw new Error(`There is no ${JSON.stringify(separator.toString())} between key and value`);
  return { key: line.subarray(0, at), value: line.subarray(at + separator.length) };
}
