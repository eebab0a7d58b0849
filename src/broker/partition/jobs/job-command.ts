/**
 * The partition commands of job ids and schedules. Their bodies have the fields below, in
 * this order. A batch with ids is a command of its own:
 *
 *     body = nowMs int64 | sizeMax int32 | isResuming int8 | length int32 | kafka-protocol/id-claims.ts | batch
 *
 * From feature level 18, any command with batches can follow a prefix that names their kinds of jobs:
 *
 *     prefix = version int8 (0) | kind int8 (90) | kafka-protocol/job-kinds.ts uint8
 */

import { ByteReader } from '../../../kafka-protocol/byte-reader.ts';
import type { OffsetRange } from '../../../std/offset-range.ts';
import { binary, bool, compactString, int32, int64, list, remainingBytes, struct } from '../../calls/binary.ts';
import type { Codec } from '../../calls/peer-service.ts';
import type { BatchesCommand, BatchIds } from '../batches-command.ts';
import { COMMAND_VERSION, COMMON_BYTES, commandHeader } from '../command-header.ts';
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
  /** These three need feature level 18 too. A manual tick is at `nowMs`, and leaves the next one where it is. */
  manualTick: Ticks;
  /** `hash` is that of the id of the job at `offset`. */
  cancel: { readonly offset: number; readonly hash: Uint8Array };
  /** Forgets those cancelled jobs of the range that all groups have passed. */
  forgetCancelled: OffsetRange;
}

export type JobChange = { [Kind in keyof Bodies]: { readonly kind: Kind } & Bodies[Kind] }[keyof Bodies];
export type ScheduleChange = Exclude<JobChange, { kind: 'sweepIds' | 'cancel' | 'forgetCancelled' }>;
export type JobCommand = { readonly kind: 'job'; readonly timeMs: number; readonly change: JobChange };

const BATCH_WITH_IDS_KIND = 80;
const BATCH_WITH_SUCCESSORS_KIND = 89;
const PREFIX = { kind: 90, bytes: 3 };
const FIRST_KIND = 81;
const KINDS = [
  'sweepIds',
  'setSchedule',
  'removeSchedule',
  'tick',
  'rememberedTick',
  'manualTick',
  'cancel',
  'forgetCancelled',
] as const;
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
  manualTick: TICKS,
  cancel: binary(struct({ offset: int64, hash: remainingBytes })),
  forgetCancelled: binary(struct({ from: int64, to: int64 })),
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
  const kind = terms.hasSuccessors ? BATCH_WITH_SUCCESSORS_KIND : BATCH_WITH_IDS_KIND;
  return Buffer.concat([commandHeader(kind, timeMs, 0), head, claims]);
}

export function withKinds(header: Uint8Array, kinds: number): Uint8Array {
  return Buffer.concat([Uint8Array.of(COMMAND_VERSION, PREFIX.kind, kinds), header]);
}

/** Undefined if the command has no such prefix. */
export function splitKinds(bytes: Uint8Array): { readonly kinds: number; readonly rest: Uint8Array } | undefined {
  return bytes[1] === PREFIX.kind ? { kinds: bytes[2]!, rest: bytes.subarray(PREFIX.bytes) } : undefined;
}

/** Undefined for other commands. */
export function decodeJobCommand(payload: Uint8Array): JobCommand | BatchesCommand | undefined {
  const timeMs = readInt64(payload, 2);
  const hasSuccessors = payload[1] === BATCH_WITH_SUCCESSORS_KIND;
  if (payload[1] === BATCH_WITH_IDS_KIND || hasSuccessors) {
    const reader = new ByteReader(payload, COMMON_BYTES);
    const { isResuming, length, ...terms } = IDS_HEAD.read(reader);
    const ids = { ...terms, hasSuccessors, claims: reader.view(length) };
    const batches = reader.view(reader.remaining);
    return { kind: 'batches', timeMs, count: 1, batches, isResuming: isResuming || undefined, ids };
  }
  const kind = KINDS[payload[1]! - FIRST_KIND];
  if (kind === undefined) return undefined;
  return { kind: 'job', timeMs, change: { kind, ...BODIES[kind].decode(payload.subarray(COMMON_BYTES)) } as JobChange };
}
