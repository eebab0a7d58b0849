/** Reads as a `read_committed` consumer. It relies on Flotilla's brokers to filter out aborted records. */
import { fetchApi } from '../../../src/kafka-protocol/messages/fetch.ts';
import { iterateBatches } from '../../../src/kafka-protocol/record-batch.ts';
import { readRecords } from '../../../src/kafka-protocol/records.ts';
import type { Router } from './router.ts';

export type TextRecord = readonly [offset: number, key: string | null, value: string | null];

export interface CommittedRecords {
  readonly records: readonly TextRecord[];
  /** Where the next read begins. */
  readonly to: number;
  /** Above `to` while a transaction is open. */
  readonly highWatermark: number;
}

const READ_COMMITTED = 1;

const textOf = (bytes: Uint8Array | null): string | null => bytes && Buffer.from(bytes).toString();

/** Yields each fetch, up to the highest last stable offset of any response. */
export async function* committedRecords(
  router: Router,
  { topic, partition }: { readonly topic: string; readonly partition: number },
  { from = 0, maxBytes = 1 << 20 } = {},
): AsyncGenerator<CommittedRecords> {
  let to = from;
  let stableOffset = 0;
  do {
    const topics = [{ topic, partitions: [{ partition, fetchOffset: to, partitionMaxBytes: maxBytes }] }];
    const { responses } = await router.ask(
      { topic, partition },
      {
        api: fetchApi,
        version: 11,
        body: { maxWaitMs: 10, minBytes: 1, maxBytes, isolationLevel: READ_COMMITTED, topics, forgottenTopicsData: [] },
        codeOf: ({ responses }) => responses[0]!.partitions[0]!.errorCode,
      },
    );
    const answer = responses[0]!.partitions[0]!;
    const records: TextRecord[] = [];
    const fetchOffset = to;
    for (const batch of iterateBatches(answer.records ?? new Uint8Array(0))) {
      for (const { offset, key, value } of batch.isControl ? [] : readRecords(batch)) {
        if (offset >= fetchOffset) records.push([offset, textOf(key), textOf(value)]);
      }
      to = Math.max(to, batch.lastOffset + 1);
    }
    stableOffset = Math.max(stableOffset, answer.lastStableOffset);
    yield { records, to, highWatermark: answer.highWatermark };
  } while (to < stableOffset);
}

export async function readCommitted(...reading: Parameters<typeof committedRecords>): Promise<CommittedRecords> {
  const fetches: CommittedRecords[] = [];
  for await (const fetched of committedRecords(...reading)) fetches.push(fetched);
  return { ...fetches.at(-1)!, records: fetches.flatMap(({ records }) => records) };
}
