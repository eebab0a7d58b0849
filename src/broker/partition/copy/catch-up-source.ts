/**
 * The leader's side of a snapshot transfer. Reads and verifies the batches that the follower lacks, from files
 * that stay pinned until they are sent, then sends the state at the same index.
 *
 * If the follower's log ends before the common start offset, it is replaced, starting with the batch that contains that
 * offset. Earlier records are either in tiered storage or deleted.
 */

import type { CatchUpSource } from '../../../raft/state-machine.ts';
import type { LogIndex, Term } from '../../../std/brands.ts';
import type { LogSegment } from '../log/log-segment.ts';
import { PartitionDamageError } from '../log/partition-damage-error.ts';
import type { PartitionResources } from '../log/partition-resources.ts';
import type { SegmentRead } from '../log/segment-window.ts';
import type { LogCut, SegmentedLog } from '../log/segmented-log.ts';
import { storedBaseOffset } from '../log/stored-batch.ts';
import { encodePartitionState } from '../partition-checkpoint.ts';
import { type CatchUpPosition, type CatchUpState, encodeCatchUpPiece, PIECE_BODY_BYTES_MAX } from './catch-up-codec.ts';

/** A paced transfer uses small steps, because each step delays clients on both brokers. */
const STEPS_PER_SECOND = 100;

export class PartitionCatchUpSource implements CatchUpSource {
  readonly index: LogIndex;
  readonly term: Term;
  readonly #resources: PartitionResources;
  readonly #log: SegmentedLog;
  readonly #cut: LogCut;
  readonly #state: Uint8Array;
  readonly #gapsTo: number;
  readonly #firstOffset: number;
  readonly #isResumed: boolean;
  /** The segments that are not completely read yet. */
  readonly #pinned: Set<LogSegment>;
  /** Those of the batches that are not read yet. */
  #unreadBytes = 0;
  #nextOffset: number;
  /** Bytes read and not yet sent. */
  #rest: Uint8Array | undefined;
  #stateSent = 0;
  #begun = false;
  #closed = false;

  /** `cut` must be written out. `kept` must be of this log's history. */
  constructor(
    resources: PartitionResources,
    log: SegmentedLog,
    cut: LogCut,
    state: CatchUpState,
    at: { readonly index: LogIndex; readonly term: Term },
    { logEndOffset, kept }: CatchUpPosition,
  ) {
    this.#resources = resources;
    this.#log = log;
    this.#cut = cut;
    this.#state = encodePartitionState({ ...state, segments: [] });
    this.#gapsTo = state.compaction.to;
    this.index = at.index;
    this.term = at.term;
    // A restored partition may still lack its oldest records. The follower then copies them from the backup too.
    const wanted = Math.max(logEndOffset, cut.commonStartOffset, cut.localStartOffset);
    this.#isResumed = kept !== undefined && kept.from <= wanted && wanted < kept.to;
    this.#nextOffset = this.#isResumed ? kept!.to : wanted;
    this.#firstOffset = this.#nextOffset;
    const unsent = cut.segments.filter(({ description }) => description.nextOffset > this.#nextOffset);
    this.#unreadBytes = unsent.reduce((sum, { description }) => sum + description.sizeBytes, 0);
    this.#pinned = new Set(unsent.map(({ segment }) => segment));
    log.files.pin(this.#pinned);
  }

  get leftBytes(): number {
    return this.#unreadBytes + (this.#rest?.length ?? 0);
  }

  async next(canWait = false): Promise<Uint8Array | undefined> {
    if (!this.#begun) {
      this.#begun = true;
      const wanted = this.#nextOffset;
      await this.#readOn(canWait);
      // The first batch may start before the wanted offset, or after it if compaction left a gap.
      const fromOffset =
        this.#rest === undefined ? this.#nextOffset : Math.min(wanted, storedBaseOffset(this.#rest, 0));
      const { startOffset: logStartOffset, commonStartOffset } = this.#cut;
      const plan = { isResumed: this.#isResumed, logStartOffset, commonStartOffset, dataBytes: this.leftBytes };
      return encodeCatchUpPiece({
        kind: 'begin',
        fromOffset,
        stateBytes: this.#state.length,
        gapsTo: this.#gapsTo,
        plan,
      });
    }
    if (this.#rest === undefined) await this.#readOn(canWait);
    if (this.#rest !== undefined) {
      const bytes = this.#rest.subarray(0, PIECE_BODY_BYTES_MAX);
      this.#rest = this.#rest.length > bytes.length ? this.#rest.subarray(bytes.length) : undefined;
      return encodeCatchUpPiece({ kind: 'data', bytes });
    }
    if (this.#stateSent === this.#state.length) return undefined;
    const bytes = this.#state.subarray(this.#stateSent, this.#stateSent + PIECE_BODY_BYTES_MAX);
    this.#stateSent += bytes.length;
    return encodeCatchUpPiece({ kind: 'state', bytes });
  }

  async close(): Promise<void> {
    if (this.#closed) return;
    this.#closed = true;
    this.#log.files.unpin(this.#pinned);
    this.#log.removeObsoleteSoon();
  }

  /** True while records are sent at least twice as fast as they are produced. A slower transfer might never end. */
  get #gainsGround(): boolean {
    return 2 * (this.#log.endOffset - this.#cut.endOffset) <= this.#nextOffset - this.#firstOffset;
  }

  async #readOn(canWait: boolean): Promise<void> {
    while (this.#nextOffset < this.#cut.endOffset && this.#rest === undefined) {
      const part = this.#cut.segments.find(({ description }) => description.nextOffset > this.#nextOffset);
      if (part === undefined) throw new Error(`No segment contains offset ${this.#nextOffset} any more`);
      const offset = Math.max(this.#nextOffset, part.description.baseOffset);
      try {
        const { segment, description } = part;
        const pace = this.#resources.catchUpPace.of(canWait && this.#gainsGround);
        const stepBytes = Math.min(
          this.#resources.budgets.copyPieceBytes,
          Math.ceil(pace.bytesPerSecond / STEPS_PER_SECOND),
        );
        const read = await this.#log.readFile(segment, offset, stepBytes, description.sizeBytes);
        if (read === undefined) throw new Error(`The files in ${this.#log.directory} were deleted`);
        await pace.take(read.bytes.length);
        // Compaction may have left nothing up to the end of a segment.
        this.#rest = read.bytes.length === 0 ? undefined : read.bytes;
        this.#didRead(part, read);
      } catch (error) {
        if (error instanceof PartitionDamageError) this.#resources.onDamage(error, this.#log.directory);
        throw error;
      }
    }
  }

  #didRead({ segment, description }: LogCut['segments'][number], read: SegmentRead): void {
    const { bytes, nextOffset, nextPosition = description.sizeBytes } = read;
    // The first read can start inside its segment.
    this.#unreadBytes -= this.#nextOffset === this.#firstOffset ? nextPosition : bytes.length;
    this.#nextOffset = nextOffset;
    if (nextOffset < description.nextOffset) return this.#resources.budgets.filled('copyPieceBytes');
    this.#pinned.delete(segment);
    this.#log.removeObsoleteSoon();
  }
}
