/** Adds a schedule's job between two ticks. It counts as a tick, so that the jobs' periods still have no gaps. */
import type { Partition } from '../../../broker/partition/partition.ts';
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import { encodeRecordBatch } from '../../../kafka-protocol/records.ts';
import { jobOf } from './plan-ticks.ts';

/** It adds none if the schedule has added one since `lastOffset`, or if its last job still waits. An error is transient. */
export async function runSchedule(
  log: Partition,
  id: string,
  lastOffset: number,
  clocks: { readonly nowMs: number; readonly stampMs: number },
): Promise<ErrorCode> {
  const { schedules, progress } = log.jobs;
  const known = schedules.byId.get(id);
  if (known?.lastOffset !== lastOffset || progress.isWaiting(lastOffset)) return ErrorCode.NONE;
  const { revision, nextMs, lastTickMs = 0 } = known;
  const nowMs = Math.max(Math.floor(clocks.nowMs), lastTickMs + 1);
  // A tick that is due goes first.
  if (!Number.isFinite(clocks.nowMs) || nowMs >= nextMs) return ErrorCode.NOT_LEADER_OR_FOLLOWER;
  const batch = encodeRecordBatch([jobOf({ ...known, nextMs: nowMs }, clocks.stampMs)]);
  return log.proposeJobChange({ kind: 'manualTick', nowMs, ticks: [{ id, revision, nextMs, hasJob: true }], batch });
}
