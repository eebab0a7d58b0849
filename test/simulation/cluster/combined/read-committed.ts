import { ErrorCode } from '../../../../src/kafka-protocol/error-codes.ts';
import { fetchApi } from '../../../../src/kafka-protocol/messages/fetch.ts';
import { listOffsetsApi } from '../../../../src/kafka-protocol/messages/list-offsets.ts';
import { iterateBatches } from '../../../../src/kafka-protocol/record-batch.ts';
import type { LogRecord } from '../../../../src/kafka-protocol/records.ts';
import type { OffsetRange } from '../../../../src/std/offset-range.ts';
import { RoutedConnection, type VirtualClient } from '../virtual-client.ts';
import { recordsIn } from './keyed-history.ts';

const [LATEST, EARLIEST] = [-1, -2];
const FETCH_BYTES = 50_000;
const ANSWER_MS = 10_000;
const RETRY_MS = 50;

export interface ConsumerView extends OffsetRange {
  readonly records: readonly LogRecord[];
}

/** Reads an idle partition with read_committed, after waiting for open transactions. */
export async function readCommitted(client: VirtualClient, topic: string, partition: number): Promise<ConsumerView> {
  const leader = RoutedConnection.toLeader(client, topic, partition);
  const retry = async (): Promise<void> => {
    leader.lose();
    await client.rest(RETRY_MS);
  };
  const offsetAt = async (timestamp: number): Promise<number> => {
    const topics = [{ name: topic, partitions: [{ partitionIndex: partition, timestamp }] }];
    for (; ; await retry()) {
      const asked = (await leader.get())?.request(
        listOffsetsApi,
        5,
        { replicaId: -1, isolationLevel: 0, topics },
        ANSWER_MS,
      );
      const found = (await asked?.catch(() => undefined))?.topics[0]?.partitions[0];
      if (found?.errorCode === ErrorCode.NONE) return found.offset;
    }
  };
  let start = await offsetAt(EARLIEST);
  let position = start;
  const records: LogRecord[] = [];
  for (let end = await offsetAt(LATEST); position < end;) {
    const topics = [{ topic, partitions: [{ partition, fetchOffset: position, partitionMaxBytes: FETCH_BYTES }] }];
    const body = {
      maxWaitMs: 200,
      minBytes: 1,
      maxBytes: FETCH_BYTES,
      isolationLevel: 1,
      topics,
      forgottenTopicsData: [],
    };
    const asked = (await leader.get())?.request(fetchApi, 11, body, ANSWER_MS);
    const found = (await asked?.catch(() => undefined))?.responses[0]?.partitions[0];
    if (found?.errorCode !== ErrorCode.NONE) {
      await retry();
      // Turning tiering off deletes what is only in the bucket.
      start = await offsetAt(EARLIEST);
      position = Math.max(position, start);
      continue;
    }
    const bytes = Buffer.from(found.records ?? []);
    const from = position;
    records.push(...recordsIn(bytes).filter(({ offset }) => offset >= from));
    for (const batch of iterateBatches(bytes)) position = batch.lastOffset + 1;
    if (position >= end) end = await offsetAt(LATEST);
  }
  leader.close();
  return { from: start, to: position, records: records.filter(({ offset }) => offset >= start) };
}
