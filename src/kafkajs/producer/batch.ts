/** Which of a partition's waiting parts share a batch, and how it is encoded. */
import { sizeOf } from '../../client/outgoing-record.ts';
import type { OutboxBatch } from '../../client/partition-outbox.ts';
import { RECORD_BATCH_HEADER_BYTES } from '../../kafka-protocol/record-batch.ts';
import { type BatchOptions, encodeRecordBatch } from '../../kafka-protocol/records.ts';
import { encoderOf } from '../exchange.ts';
import type { Load } from '../internals.ts';
import { type Demands, isWithin, NO_DEMANDS } from './demands.ts';
import type { FixedRecord, Part, SendCall } from './send-call.ts';

export interface Batch extends OutboxBatch {
  readonly parts: readonly Part[];
  /** The strongest and the longest that any of its calls has asked for. */
  readonly acks: number;
  readonly timeoutMs: number;
  /** Its calls differ in their acks or codecs, so an error may not concern them all. */
  readonly isMixed: boolean;
  /** An upper bound before compression. */
  readonly sizeBytes: number;
  readonly demands: Demands;
  readonly bytes: Promise<Uint8Array>;
}

export interface Limits {
  readonly bytesMax: number;
  readonly mayMix: boolean;
  /** If parts are left over, the batch stays within these, so that the next can follow it at once. */
  readonly beforeAnother: Demands | undefined;
}

interface Choice {
  readonly parts: Part[];
  readonly demands: Demands;
  readonly hasLeftSome: boolean;
}

export function packBatch(candidates: Iterable<Part>, limits: Limits, options: BatchOptions, load: Load): Batch {
  const most = choose(candidates, limits);
  const { parts, demands } =
    most.hasLeftSome && limits.beforeAnother ? choose(most.parts, limits, limits.beforeAnother) : most;
  const calls = parts.map(({ call }) => call);
  const records: FixedRecord[] = [];
  for (const part of parts) for (const record of part.records) records.push(record);
  const bytes = encode(records, options, calls.find(({ codec }) => codec !== null) ?? calls[0]!, load);
  return {
    parts,
    acks: calls.some(({ acks }) => acks === -1) ? -1 : 1,
    timeoutMs: calls.reduce((longest, { timeoutMs }) => Math.max(longest, timeoutMs), calls[0]!.timeoutMs),
    isMixed: calls.some((call) => !areAlike(call, calls[0]!)),
    sizeBytes: demands.bytes,
    demands,
    bytes,
    entryCount: parts.length,
    recordCount: records.length,
    doubts: 0,
  };
}

function choose(candidates: Iterable<Part>, { bytesMax, mayMix }: Limits, ceiling?: Demands): Choice {
  const wallMs = Date.now();
  const parts: Part[] = [];
  const demands = { ...NO_DEMANDS, bytes: RECORD_BATCH_HEADER_BYTES };
  for (const part of candidates) {
    let { bytes, hasKeyless, pastMs, futureMs } = demands;
    for (const record of part.records) {
      bytes += sizeOf(record);
      hasKeyless ||= record.key === null;
      pastMs = Math.max(pastMs, wallMs - record.timestamp);
      futureMs = Math.max(futureMs, record.timestamp - wallMs);
    }
    const fits = bytes <= bytesMax && (!ceiling || isWithin({ bytes, hasKeyless, pastMs, futureMs }, ceiling));
    if (parts.length > 0 && !(fits && (mayMix || areAlike(part.call, parts[0]!.call))))
      return { parts, demands, hasLeftSome: true };
    parts.push(part);
    demands.bytes = bytes;
    demands.hasKeyless = hasKeyless;
    demands.pastMs = pastMs;
    demands.futureMs = futureMs;
  }
  return { parts, demands, hasLeftSome: false };
}

function areAlike(one: SendCall, other: SendCall): boolean {
  return (one.acks === -1) === (other.acks === -1) && one.compression === other.compression;
}

async function encode(
  records: readonly FixedRecord[],
  options: BatchOptions,
  { codec, compression }: SendCall,
  load: Load,
): Promise<Uint8Array> {
  const plain = encodeRecordBatch(records, options);
  if (codec === null) return plain;
  const compressed = await codec.compress(encoderOf(load, plain.subarray(RECORD_BATCH_HEADER_BYTES) as Buffer));
  return encodeRecordBatch(records, { ...options, compression: { codec: compression, compress: () => compressed } });
}
