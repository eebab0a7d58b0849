/** Formats a record as one line for a terminal, with all control characters escaped. */
import { bufferOf, textOf } from '../../client/bytes-as-text.ts';
import type { DecodedRecord } from '../../client/schemas/record-decoder.ts';
import { nameOf, type TopicPartition } from '../../client/topic-partition.ts';
import { printable, style } from '../terminal.ts';

const BINARY_BYTES_SHOWN = 32;

/** `placeWidth` is the width of the partition@offset column, which `withTopic` starts with the topic. */
export function recordLine(
  source: TopicPartition,
  record: DecodedRecord,
  placeWidth: number,
  withTopic = false,
): string {
  const partition = withTopic ? nameOf(source) : source.partition;
  const { offset, timestamp, key, value, headers, decoding } = record;
  const problem = decoding?.value?.problem ?? decoding?.key?.problem;
  return [
    style('dim', `${localTime(timestamp)}  ${`${partition}@${offset}`.padEnd(placeWidth)}`),
    ...(key === null ? [] : [style('cyan', readable(key))]),
    readable(value),
    ...headers.map((header) => style('dim', `${printable(header.key)}=${readable(header.value)}`)),
    ...(problem === undefined ? [] : [style('yellow', `Not decoded. ${printable(problem)}`)]),
  ].join('  ');
}

export function localTime(timestamp: number): string {
  const shifted = new Date(timestamp - new Date(timestamp).getTimezoneOffset() * 60_000);
  if (timestamp < 0 || Number.isNaN(shifted.getTime())) return '(no time)'.padEnd(23);
  return shifted.toISOString().replace('T', ' ').slice(0, -1);
}

export function readable(bytes: Uint8Array | null): string {
  if (bytes === null) return '(null)';
  const text = textOf(bytes);
  if (text !== undefined) return printable(text);
  const hex = `0x${bufferOf(bytes).toString('hex', 0, BINARY_BYTES_SHOWN)}`;
  return bytes.length > BINARY_BYTES_SHOWN ? `${hex}… (${bytes.length} bytes)` : hex;
}
