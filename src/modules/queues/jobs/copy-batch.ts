/** Makes the batch with the copies of dead jobs whose records are gone. */
import { gzipSync } from 'node:zlib';
import { Codec } from '../../../kafka-protocol/compression.ts';
import type { CopiedRecord, MarkOutcome } from '../../../kafka-protocol/jobs-api.ts';
import { encodeRecordBatch } from '../../../kafka-protocol/records.ts';
import { RUN_AT_HEADER, runAtIn } from '../../../kafka-protocol/run-at-header.ts';
import type { ShareHost } from '../share-host.ts';

const GZIP = { codec: Codec.gzip, compress: gzipSync };
/** Compression runs on the event loop. */
const COMPRESSED_BYTES_MAX = 8 * 2 ** 20;

export function judgeCopy({ log, configs, stampMs }: ShareHost, record: CopiedRecord, isForced: boolean): MarkOutcome {
  const isCompacted = log.settings.cleanupPolicy !== 'delete';
  if ((runAtIn(record.headers) ?? 0) > stampMs()) return 'early';
  if (record.key === null) return isCompacted ? 'keyless' : 'accepted';
  // The later records of its key may be gone too, so nothing can tell that there were none.
  return !isForced && (isCompacted || configs()['share.key.ordering.enable']) ? 'mayUndo' : 'accepted';
}

/** Undefined if it is too large for the topic. A single record may have fitted only because it was compressed. */
export function batchOfCopies({ log, stampMs }: ShareHost, copies: readonly CopiedRecord[]): Uint8Array | undefined {
  const { maxMessageBytes, timestampType } = log.settings;
  const timestamp = Math.floor(stampMs());
  // A past time would let the job pass the backlog.
  const records = copies.map(({ key, value, headers }) => ({
    key,
    value,
    headers: headers.filter((header) => header.key !== RUN_AT_HEADER),
    timestamp,
  }));
  const isLogAppendTime = timestampType === 'LogAppendTime';
  const plain = encodeRecordBatch(records, { isLogAppendTime });
  if (plain.length <= maxMessageBytes) return plain;
  if (records.length > 1 || plain.length > COMPRESSED_BYTES_MAX) return undefined;
  const compressed = encodeRecordBatch(records, { isLogAppendTime, compression: GZIP });
  return compressed.length <= maxMessageBytes ? compressed : undefined;
}
