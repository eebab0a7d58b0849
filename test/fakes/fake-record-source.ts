import { encodeRecordBatch } from '../../src/kafka-protocol/records.ts';
import type { RecordSource } from '../../src/modules/lake/export/topic-cursor.ts';

type ValueOrRecord = string | { readonly key: Uint8Array | null; readonly value: Uint8Array | null };

export const FAKE_TOPIC = { topic: 'orders', topicId: 'AAAAAAAAAAAAAAAAAAAAAQ' };

/** One partition, which grows with the list. */
export function fakeRecordSource(values: readonly ValueOrRecord[]): RecordSource {
  return {
    ...FAKE_TOPIC,
    exists: async () => true,
    nameOf: () => FAKE_TOPIC.topic,
    positions: async () => [
      { partition: 0, logStartOffset: 0, endOffset: values.length, epoch: 0, exportedOffset: undefined },
    ],
    keptUpTo: async (next) => new Map([...next].map(([partition, { offset }]) => [partition, offset])),
    ownSince: async () => new Map([[0, 0]]),
    noteExported: async () => {},
    async read(_, from) {
      const given = values[from]!;
      const record = typeof given === 'string' ? { key: null, value: Buffer.from(given) } : given;
      const batch = Buffer.from(encodeRecordBatch([{ timestamp: 1, ...record }]));
      batch.writeBigInt64BE(BigInt(from));
      batch.writeInt32BE(0, 12);
      return batch;
    },
  };
}
