/**
 * The partition commands of job ids and schedules. Their bodies have the fields below, in
 * this order. A batch with ids is a command of its own:
 *
 *     body = nowMs int64 | sizeMax int32 | isResuming int8 | length int32 | kafka-protocol/id-claims.ts | batch
 */
import { ByteReader } from '../../../kafka-protocol/byte-reader.ts';
import { binary, bool, compactString, int32, int64, list, remainingBytes, struct } from '../../calls/binary.ts';
import type { Codec } from '../../calls/peer-service.ts';
import type { BatchesCommand, BatchIds } from '../batches-command.ts';
import { COMMON_BYTES, commandHeader } from '../command-header.ts';
import { readInt64 } from '../log/stored-batch.ts';
import { type NextTick, type ScheduleDefinition, scheduleDefinition } from './schedule.ts';

export interface Tick {
  readonly id: string;
  /** The revision of the schedule that the leader has seen. */
  readonly revision: number;
  readonly nextMs: number;
  /** The command's batch has one record for each such tick, in their order. */
  readonly hasJob: boolean;
}

/** It does nothing if one of the schedules has changed. The batch is empty if no tick has a job. */
interface Ticks {
  readonly nowMs: number;
  readonly ticks: readonly Tick[];
  readonly batch: Uint8Array;
}

interface Bodies {
  /** Removes those rows of the range whose ids are free. */
  sweepIds: { readonly from: number; readonly to: number; readonly nowMs: number };
  /** A schedule whose timing stays the same keeps its next tick. */
  setSchedule: { readonly definition: ScheduleDefinition } & NextTick;
  removeSchedule: { readonly id: string };
  tick: Ticks;
  /** From feature level 18. A schedule also remembers the tick of its job. */
  rememberedTick: Ticks;
}

export type JobChange = { [Kind in keyof Bodies]: { readonly kind: Kind } & Bodies[Kind] }[keyof Bodies];
export type ScheduleChange = Exclude<JobChange, { kind: 'sweepIds' }>;
export type JobCommand = { readonly kind: 'job'; readonly timeMs: number; readonly change: JobChange };

const BATCH_WITH_IDS_KIND = 80;
const FIRST_KIND = 81;
const KINDS = ['sweepIds', 'setSchedule', 'removeSchedule', 'tick', 'rememberedTick'] as const;
const TICKS = binary(
  struct<Ticks>({
    nowMs: int64,
    ticks: list(struct<Tick>({ id: compactString, revision: int64, nextMs: int64, hasJob: bool })),
    batch: remainingBytes,
  }),
);
const BODIES: { readonly [Kind in keyof Bodies]: Codec<Bodies[Kind]> } = {
  sweepIds: binary(struct({ from: int32, to: int32, nowMs: int64 })),
  setSchedule: binary(struct({ definition: scheduleDefinition, nextMs: int64, plannedMs: int64 })),
  removeSchedule: binary(struct({ id: compactString })),
  tick: TICKS,
  rememberedTick: TICKS,
};
const IDS_HEAD = struct({ nowMs: int64, sizeMax: int32, isResuming: bool, length: int32 });

/** Only a command that appends records has a time, because it tells retention when the partition was written to. */
export function encodeJobCommand(change: JobChange, timeMs: number): Uint8Array {
  const body = BODIES[change.kind].encode(change as never);
  return Buffer.concat([commandHeader(FIRST_KIND + KINDS.indexOf(change.kind), timeMs, 0), body]);
}

/** The batch follows as a separate piece. */
export function encodeIdsHeader(timeMs: number, { claims, ...terms }: BatchIds, isResuming: boolean): Uint8Array {
  const head = binary(IDS_HEAD).encode({ ...terms, isResuming, length: claims.length });
  return Buffer.concat([commandHeader(BATCH_WITH_IDS_KIND, timeMs, 0), head, claims]);
}

/** Undefined for other commands. */
export function decodeJobCommand(payload: Uint8Array): JobCommand | BatchesCommand | undefined {
  const timeMs = readInt64(payload, 2);
  if (payload[1] === BATCH_WITH_IDS_KIND) {
    const reader = new ByteReader(payload, COMMON_BYTES);
    const { isResuming, length, ...terms } = IDS_HEAD.read(reader);
    const ids = { ...terms, claims: reader.view(length) };
    const batches = reader.view(reader.remaining);
    return { kind: 'batches', timeMs, count: 1, batches, isResuming: isResuming || undefined, ids };
  }
  const kind = KINDS[payload[1]! - FIRST_KIND];
  if (kind === undefined) return undefined;
  return { kind: 'job', timeMs, change: { kind, ...BODIES[kind].decode(payload.subarray(COMMON_BYTES)) } as JobChange };
}
