/**
 * The replicated state that decides which jobs enter a partition, and which of them may run.
 *
 *     state = [-1 int32 | kind-notes.ts | cancelled-jobs.ts] | count int32 × schedule, see schedule.ts
 *             | rows, see id-table.ts
 *
 * The part in brackets needs feature level 18.
 */
import { ByteReader } from '../../../kafka-protocol/byte-reader.ts';
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import { KIND } from '../../../kafka-protocol/job-kinds.ts';
import type { OffsetRange } from '../../../std/offset-range.ts';
import { binary, int32, list, struct } from '../../calls/binary.ts';
import { CancelledJobs } from './cancelled-jobs.ts';
import { IdTable } from './id-table.ts';
import type { JobChange } from './job-command.ts';
import { JobIds } from './job-ids.ts';
import type { JobProgress } from './job-progress.ts';
import { KindNotes } from './kind-notes.ts';
import { PartitionSchedules } from './partition-schedules.ts';
import { schedule } from './schedule.ts';

const SCHEDULES = list(schedule);
const EXTRAS = struct({ marker: int32, notes: KindNotes.layout, cancelled: CancelledJobs.layout });
const EXTRAS_MARKER = -1;

export class PartitionJobs {
  readonly progress: JobProgress;
  readonly ids: JobIds;
  readonly schedules: PartitionSchedules;
  readonly notes: KindNotes;
  readonly cancelled: CancelledJobs;

  /** `salt` is for the table of ids, and has no effect on the state. */
  constructor(progress: JobProgress, salt: number, pieces?: readonly Uint8Array[]) {
    const bytes = pieces && (pieces.length === 1 ? pieces[0]! : Buffer.concat(pieces));
    const reader = bytes && new ByteReader(bytes);
    const extras = bytes && new ByteReader(bytes).int32() === EXTRAS_MARKER ? EXTRAS.read(reader!) : undefined;
    this.progress = progress;
    this.notes = extras?.notes ?? new KindNotes();
    this.cancelled = extras?.cancelled ?? new CancelledJobs();
    this.schedules = new PartitionSchedules(reader ? SCHEDULES.read(reader) : []);
    this.ids = new JobIds(new IdTable(salt, reader?.view(reader.remaining)), progress, this.cancelled);
  }

  /** Pieces that never change, so that a million ids are not copied twice. Undefined if there is nothing to store. */
  encode(): readonly Uint8Array[] | undefined {
    const { notes, cancelled, ids, schedules } = this;
    const hasExtras = notes.all.length + notes.markedTo + cancelled.offsets.size > 0;
    if (!hasExtras && ids.rowCount + schedules.byId.size === 0) return undefined;
    const extras = hasExtras ? [binary(EXTRAS).encode({ marker: EXTRAS_MARKER, notes, cancelled })] : [];
    return [...extras, binary(SCHEDULES).encode([...schedules.byId.values()]), ...ids.snapshot()];
  }

  /** `append` stores a batch, and returns its offsets. */
  apply(change: JobChange, index: number, append: (batch: Uint8Array) => OffsetRange): ErrorCode {
    switch (change.kind) {
      case 'sweepIds':
        this.ids.removeFree(change, change.nowMs);
        return ErrorCode.NONE;
      case 'cancel':
        return this.ids.cancel(change.hash, change.offset) ? ErrorCode.NONE : ErrorCode.RESOURCE_NOT_FOUND;
      case 'forgetCancelled':
        for (const range of this.passedCancelled(change)) this.cancelled.forget(range);
        return ErrorCode.NONE;
      default:
        return this.schedules.apply(change, index, (batch) => {
          const range = append(batch);
          if (change.kind !== 'tick') this.notes.add({ ...range, kinds: KIND.tick | KIND.unknown });
          return range.from;
        });
    }
  }

  /** The cancelled jobs in the range that only a new group or a reset could meet again. */
  passedCancelled(range: OffsetRange): OffsetRange[] {
    return this.cancelled.offsets.within(range).filter((each) => this.progress.haveAllPassed(each));
  }

  moveLogStart(to: number): void {
    this.notes.dropBelow(to);
    this.cancelled.forget({
      from: 0,
      to: Math.min(to, ...Array.from(this.progress.groups, (each) => each.startOffset)),
    });
  }
}
