/**
 * The replicated state that decides which jobs enter a partition.
 *
 *     state = count int32 × schedule, see schedule.ts | rows, see id-table.ts
 */
import { ByteReader } from '../../../kafka-protocol/byte-reader.ts';
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import { binary, list } from '../../calls/binary.ts';
import { IdTable } from './id-table.ts';
import type { JobChange } from './job-command.ts';
import { JobIds } from './job-ids.ts';
import type { JobProgress } from './job-progress.ts';
import { PartitionSchedules } from './partition-schedules.ts';
import { schedule } from './schedule.ts';

const SCHEDULES = list(schedule);

export class PartitionJobs {
  readonly progress: JobProgress;
  readonly ids: JobIds;
  readonly schedules: PartitionSchedules;

  /** `salt` is for the table of ids, and has no effect on the state. */
  constructor(progress: JobProgress, salt: number, pieces?: readonly Uint8Array[]) {
    const reader = pieces && new ByteReader(pieces.length === 1 ? pieces[0]! : Buffer.concat(pieces));
    this.progress = progress;
    this.schedules = new PartitionSchedules(reader ? SCHEDULES.read(reader) : []);
    this.ids = new JobIds(new IdTable(salt, reader?.view(reader.remaining)), progress);
  }

  /** Pieces that never change, so that a million ids are not copied twice. Undefined if there is nothing to store. */
  encode(): readonly Uint8Array[] | undefined {
    if (this.ids.size + this.schedules.byId.size === 0) return undefined;
    return [binary(SCHEDULES).encode([...this.schedules.byId.values()]), ...this.ids.snapshot()];
  }

  apply(change: JobChange, index: number, append: (batch: Uint8Array) => number): ErrorCode {
    if (change.kind !== 'sweepIds') return this.schedules.apply(change, index, append);
    this.ids.removeFree(change, change.nowMs);
    return ErrorCode.NONE;
  }
}
