import type { ByteReader } from '../../../kafka-protocol/byte-reader.ts';
import type { ByteWriter } from '../../../kafka-protocol/byte-writer.ts';
import { readList, writeList } from './list-codec.ts';

export type ConfigEntries = readonly (readonly [name: string, value: string])[];

export function writeConfigs(writer: ByteWriter, configs: ConfigEntries): void {
  writeList(writer, configs, ([name, value]) => {
    writer.compactString(name);
    writer.compactString(value);
  });
}

export function readConfigs(reader: ByteReader): [string, string][] {
  return readList(reader, () => [reader.compactString(), reader.compactString()]);
}

/** Sorted by name, so that all brokers store the same bytes. */
export function sortedConfigs(configs: ConfigEntries): ReadonlyMap<string, string> {
  return new Map([...configs].sort(([a], [b]) => (a < b ? -1 : a > b ? 1 : 0)));
}
