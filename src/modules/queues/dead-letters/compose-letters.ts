import type { PartitionLog } from '../../../broker/partition/partition-log.ts';
import { batchesOf } from '../../../broker/partition/scan-records.ts';
import type { ValuedRange } from '../../../broker/partition/shares/offset-ranges.ts';
import type { LastAttempt } from '../../../broker/partition/shares/share-state.ts';
import { DEAD_LETTER_HEADER, DEAD_LETTER_PREFIX } from '../../../kafka-protocol/dead-letter-headers.ts';
import { ProtocolError } from '../../../kafka-protocol/protocol-error.ts';
import type { RecordBatch } from '../../../kafka-protocol/record-batch.ts';
import { type LogRecord, readRecords } from '../../../kafka-protocol/records.ts';
import type { ShareHost } from '../share-host.ts';

const BATCH_BYTES = 256 * 1024;
const READ_BYTES = 64 * 1024;
/** Kafka's words, which programs compare. */
const REJECTED = 'Offset rejected by client.';
const EXHAUSTED = 'Offset delivery count exceeded the threshold.';

/** Its offset is that of the dead record. */
export type DeadLetter = LogRecord;

/** Yields the letters in batches. Ends with a reason if a record cannot be read. */
export async function* composeLetters(
  { log, groupId, state, configs, stampMs }: ShareHost,
  dead: readonly ValuedRange<LastAttempt>[],
): AsyncGenerator<DeadLetter[] | string> {
  const reader = configs()['errors.deadletterqueue.copy.record.enable'] ? new RecordReader(log) : undefined;
  let letters: DeadLetter[] = [];
  let bytes = 0;
  for (const { from, to, value: attempt } of dead) {
    for (let offset = from; offset < to; offset++) {
      const record = await reader?.recordAt(offset);
      if (typeof record === 'string') return yield `Offset ${offset} cannot be read: ${record}`;
      const message = attempt.outcome === 'rejected' ? REJECTED : EXHAUSTED;
      const origin = {
        topic: log.topic,
        partition: log.partition,
        offset,
        group: groupId,
        deliveryCount: attempt.deliveries,
        message,
        reason: attempt.details.reason,
        round: state.marks.roundOf(offset) || '',
      };
      letters.push({ offset, timestamp: stampMs(), ...contentOf(record, origin) });
      bytes += letterBytes(letters.at(-1)!);
      if (bytes < BATCH_BYTES) continue;
      yield letters;
      letters = [];
      bytes = 0;
    }
  }
  if (letters.length > 0) yield letters;
}

type Origin = Record<keyof typeof DEAD_LETTER_HEADER, string | number>;

/** Copies the bytes, because a view would keep the whole batch alive. */
function contentOf(record: LogRecord | undefined, origin: Origin): Pick<DeadLetter, 'key' | 'value' | 'headers'> {
  const copy = (bytes: Uint8Array | null | undefined): Uint8Array | null => (bytes ? Buffer.from(bytes) : null);
  const own = record?.headers.filter(({ key }) => !key.startsWith(DEAD_LETTER_PREFIX)) ?? [];
  const added = Object.entries(DEAD_LETTER_HEADER)
    .map(([name, key]) => ({ key, value: Buffer.from(`${origin[name as keyof Origin]}`) }))
    .filter(({ value }) => value.length > 0);
  const headers = [...own.map(({ key, value }) => ({ key, value: copy(value) })), ...added];
  return { key: copy(record?.key), value: copy(record?.value), headers };
}

function letterBytes(letter: DeadLetter): number {
  return [letter, ...letter.headers].reduce(
    (sum, { key, value }) => sum + (key?.length ?? 0) + (value?.length ?? 0),
    0,
  );
}

/** Reads single records in ascending order. */
class RecordReader {
  readonly #log: PartitionLog;
  #batches: RecordBatch[] = [];
  #decoded: { readonly batch: RecordBatch; readonly records: ReadonlyMap<number, LogRecord> } | undefined;

  constructor(log: PartitionLog) {
    this.#log = log;
  }

  /** Undefined if retention or compaction has removed the record, or its producer sent an undecodable batch. */
  async recordAt(offset: number): Promise<LogRecord | undefined | string> {
    if (offset < this.#log.logStartOffset) return undefined;
    if (offset > (this.#batches.at(-1)?.lastOffset ?? -1)) {
      const batches = batchesOf(await this.#log.read(offset, READ_BYTES, true), offset);
      if (typeof batches === 'string') return batches;
      this.#batches = batches;
    }
    const batch = this.#batches.find(({ lastOffset }) => lastOffset >= offset)!;
    if (this.#decoded?.batch !== batch) {
      if (!batch.isCrcValid()) return 'its batch is corrupt';
      this.#decoded = { batch, records: new Map(decode(batch).map((record) => [record.offset, record])) };
    }
    return this.#decoded.records.get(offset);
  }
}

function decode(batch: RecordBatch): LogRecord[] {
  try {
    return batch.isControl ? [] : readRecords(batch);
  } catch (error) {
    if (error instanceof ProtocolError) return [];
    throw error;
  }
}
