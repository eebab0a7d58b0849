import { Codec } from '../../../kafka-protocol/compression.ts';
import type { InspectionLimits } from '../../../kafka-protocol/inspect-batch.ts';
import { claimedCodec } from '../../../kafka-protocol/record-batch.ts';
import type { TargetCompression } from '../../config/topic-settings.ts';

export interface RecompressionTask {
  readonly limits: InspectionLimits;
  readonly codec: Codec;
  readonly level: number;
}

/** The batch is only validated, and keeps its codec. */
export interface ValidationTask {
  readonly limits: InspectionLimits;
}

export type BatchTask = RecompressionTask | ValidationTask;

/** Undefined if the batch already has the codec, whatever its level, or if its size alone refuses it. */
export function recompressionTask(
  records: Uint8Array,
  limits: InspectionLimits,
  { type, level }: TargetCompression,
): RecompressionTask | undefined {
  const codec = type === 'uncompressed' ? Codec.none : Codec[type];
  const isNeeded = (claimedCodec(records) ?? codec) !== codec && records.length <= limits.batchBytesMax;
  return isNeeded ? { limits, codec, level } : undefined;
}
