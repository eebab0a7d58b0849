import type { LogRecord } from '../../kafka-protocol/records.ts';
import { isJson } from '../../std/is-json.ts';
import { bufferOf, textOf } from '../bytes-as-text.ts';
import type { TopicPartition } from '../topic-partition.ts';

/** One line of JSON, from which `flotilla produce --input json` restores the same bytes. */
export function recordToJson({ topic, partition }: TopicPartition, record: LogRecord): string {
  const { offset, timestamp, key, value } = record;
  const headers = record.headers.map((each) => `{"key":${JSON.stringify(each.key)},${member('value', each.value)}}`);
  const place = `"topic":${JSON.stringify(topic)},"partition":${partition},"offset":${offset},"timestamp":${timestamp}`;
  return `{${place},${member('key', key)},${member('value', value)},"headers":[${headers.join()}]}`;
}

function member(name: string, bytes: Uint8Array | null): string {
  if (bytes === null) return `"${name}":null`;
  const text = textOf(bytes);
  if (text === undefined) return `"${name}Base64":"${bufferOf(bytes).toString('base64')}"`;
  const isEmbedded = /^[[{]/.test(text) && /[\]}]/.test(text.at(-1)!) && !/[\r\n]/.test(text) && isJson(text);
  return `"${name}":${isEmbedded ? text : JSON.stringify(text)}`;
}
