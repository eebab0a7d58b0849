/** Adapts a replica for the backup. Its state is captured as for a snapshot transfer. */

import { type BatchRun, readBatchRun, restOf } from '../../broker/partition/batch-run.ts';
import type { CompactionState } from '../../broker/partition/compaction/compaction-state.ts';
import type { PartitionLog } from '../../broker/partition/partition-log.ts';
import {
  type CompactionHold,
  PartitionStateMachine,
  type StateCapture,
} from '../../broker/partition/partition-state-machine.ts';
import { encodeShareCommand } from '../../broker/partition/shares/share-command.ts';
import { assert } from '../../std/assert.ts';
import type { WorkBudgets } from '../../std/work-budgets.ts';
import type { CompactedLog } from '../bucket/row-compaction.ts';
import type { TieredRecords } from '../bucket/tiered-extents.ts';
import { tieredRecords } from '../tier/tiered-records.ts';
import type { CapturedLog } from './points/backup-requests.ts';

export interface BackupCapture extends StateCapture, Pick<CapturedLog, 'logBytes' | 'isCompacting'> {
  readonly knownTermEnd: number | undefined;
  readonly compacted: CompactionState | undefined;
  readonly tiered: TieredRecords | undefined;
  readonly hold: CompactionHold;
}

/** Longer than a round's capture and upload. Releases the compaction hold of an abandoned round. */
const HOLD_MS = 75_000;

export class BackupReplica {
  readonly #log: PartitionLog;
  readonly #stateMachine: PartitionStateMachine;
  readonly #budgets: WorkBudgets;

  constructor(log: PartitionLog, budgets: WorkBudgets) {
    const { stateMachine } = log.group;
    assert(stateMachine instanceof PartitionStateMachine, 'A partition must have a PartitionStateMachine');
    this.#log = log;
    this.#budgets = budgets;
    this.#stateMachine = stateMachine;
  }

  get topicId(): string {
    return this.#log.topicId;
  }

  get partition(): number {
    return this.#log.partition;
  }

  get logStartOffset(): number {
    return this.#log.logStartOffset;
  }

  get index(): number {
    return this.#stateMachine.appliedIndex;
  }

  get compacted(): CompactionState | undefined {
    const { compaction } = this.#stateMachine;
    return compaction.to === 0 ? undefined : compaction;
  }

  get filesCompacted(): CompactedLog {
    return this.#stateMachine.compacted;
  }

  get shares(): Uint8Array {
    return this.#stateMachine.shares.encode();
  }

  /** Covers everything acknowledged before the call. Undefined if this broker cannot confirm its leadership. */
  async capture(
    knownIndex: number,
    knownTerm?: number,
    shares?: Uint8Array,
  ): Promise<BackupCapture | 'same' | undefined> {
    const isConfirmed = await new Promise<boolean>((resolve) => this.#log.group.readBarrier(resolve));
    if (!isConfirmed) return undefined;
    const { appliedTerm, log } = this.#stateMachine;
    if (this.index === knownIndex && appliedTerm === (knownTerm ?? appliedTerm)) return 'same';
    const tiered = tieredRecords(this, this.#stateMachine.tier.extents);
    // An entry without effect keeps the next round from taking the partition for unchanged.
    if (shares !== undefined && Buffer.compare(shares, this.shares) !== 0) {
      this.#log.group.propose([encodeShareCommand({ kind: 'delete', groupId: '' })], () => undefined);
    }
    return {
      ...this.#stateMachine.capture(shares),
      knownTermEnd: knownTerm === undefined ? undefined : log.epochs.endOffset(knownTerm, log.endOffset).endOffset,
      compacted: this.compacted,
      ...(this.compacted && { logBytes: log.sizeBytes, isCompacting: !this.#stateMachine.isCompacted }),
      tiered,
      hold: this.#stateMachine.holdCompaction(HOLD_MS),
    };
  }

  read(from: number, to: number): Promise<BatchRun | undefined> {
    return readBatchRun(this.#log, from, to, this.#budgets);
  }

  restOf(run: BatchRun, offset: number): BatchRun {
    return restOf(run, offset);
  }

  /** The offset about `sizeBytes` before `to`, but not below the log start. */
  offsetBefore(to: number, sizeBytes: number): number {
    let leftBytes = sizeBytes;
    for (const { baseOffset, nextOffset, sizeBytes: segmentBytes } of this.#log.parts.toReversed()) {
      if (baseOffset >= to) continue;
      const end = Math.min(nextOffset, to);
      const bytesPerOffset = segmentBytes / (nextOffset - baseOffset);
      const segmentLeftBytes = (end - baseOffset) * bytesPerOffset;
      if (segmentLeftBytes >= leftBytes) {
        return Math.max(this.logStartOffset, Math.min(end - 1, Math.floor(end - leftBytes / bytesPerOffset)));
      }
      leftBytes -= segmentLeftBytes;
    }
    return this.logStartOffset;
  }

  /** An estimate, in bytes. */
  sizeBetween(from: number, to: number): number {
    let sum = 0;
    for (const { baseOffset, nextOffset, sizeBytes } of this.#log.parts) {
      const count = Math.min(nextOffset, to) - Math.max(baseOffset, from);
      if (count > 0) sum += (sizeBytes * count) / (nextOffset - baseOffset);
    }
    return sum;
  }
}
