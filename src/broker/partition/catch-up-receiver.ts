/**
 * The follower's side of a snapshot transfer. Verified batches become new segments that extend or replace the local
 * log. The state comes last.
 *
 * Nothing takes effect until the transfer is complete. No checkpoint references the new files, so they are removed
 * after a failure or crash. Base offsets only grow, so their names never collide with existing files.
 */
import { CatchUpDataError } from '../../raft/catch-up-data-error.ts';
import type { CatchUpStream } from '../../raft/state-machine.ts';
import { type CatchUpPiece, type CatchUpState, decodeCatchUpPiece } from './catch-up-codec.ts';
import { IncomingBatches, NoRoomError } from './log/incoming-batches.ts';
import type { LogSegment } from './log/log-segment.ts';
import type { PartitionResources } from './log/partition-resources.ts';
import type { SegmentedLog } from './log/segmented-log.ts';
import { decodePartitionState } from './partition-checkpoint.ts';

/** After this many refusals, a snapshot that did not fit is retried: compaction may have shrunk it. */
const REFUSALS_MAX = 200;

export interface ReceivedCatchUp {
  readonly state: CatchUpState;
  /** The log's new segment list. The last segment is active. */
  readonly segments: readonly LogSegment[];
}

/**
 * Receives the whole stream. The local log must be written out first, and is unchanged until the caller adopts the
 * result. On any error, removes the new files and rejects.
 */
export async function receiveCatchUp(
  resources: PartitionResources,
  log: SegmentedLog,
  stream: CatchUpStream,
): Promise<ReceivedCatchUp> {
  const receiver = new Receiver(resources, log);
  try {
    for await (const piece of stream.pieces()) await receiver.take(decoded(() => decodeCatchUpPiece(piece)));
    const received = await receiver.finish();
    log.unfitCopy = undefined;
    return received;
  } catch (error) {
    if (error instanceof NoRoomError) receiver.noteUnfit();
    await receiver.discard();
    throw error;
  } finally {
    log.incomingBytes = 0;
  }
}

class Receiver {
  readonly #resources: PartitionResources;
  readonly #log: SegmentedLog;
  /** Undefined before the first piece. */
  #batches: IncomingBatches | undefined;
  /** The leader's log starts after the local log's end, so the local log is discarded. */
  #isReplacing = false;
  #fromOffset = 0;
  #stateBytes = 0;
  readonly #statePieces: Uint8Array[] = [];
  #stateReceived = 0;

  constructor(resources: PartitionResources, log: SegmentedLog) {
    this.#resources = resources;
    this.#log = log;
  }

  async take(piece: CatchUpPiece): Promise<void> {
    if (piece.kind === 'begin') {
      if (this.#batches !== undefined) throw new CatchUpDataError('The snapshot has two begin pieces');
      await this.#refuseUnfit(piece.fromOffset);
      this.#fromOffset = piece.fromOffset;
      this.#isReplacing = piece.fromOffset > this.#log.endOffset;
      this.#batches = new IncomingBatches(this.#resources, this.#log, {
        fromOffset: piece.fromOffset,
        gapsTo: piece.gapsTo ?? 0,
        // Entries may have been applied between the request and the first piece.
        knownTo: () => (this.#isReplacing ? 0 : this.#log.endOffset),
      });
      this.#stateBytes = piece.stateBytes;
    } else if (this.#batches === undefined)
      throw new CatchUpDataError('The snapshot does not start with a begin piece');
    else if (piece.kind === 'data') await this.#batches.take(piece.bytes);
    else {
      this.#stateReceived += piece.bytes.length;
      if (this.#stateReceived > this.#stateBytes)
        throw new CatchUpDataError('The snapshot state is larger than announced');
      this.#statePieces.push(piece.bytes);
    }
  }

  async finish(): Promise<ReceivedCatchUp> {
    const batches = this.#batches;
    if (batches === undefined || this.#stateReceived !== this.#stateBytes || !batches.isWhole) {
      throw new CatchUpDataError('The snapshot is incomplete');
    }
    const state = decoded(() => decodePartitionState(Buffer.concat(this.#statePieces)));
    const endOffset = Math.max(batches.nextOffset, this.#isReplacing ? 0 : this.#log.endOffset);
    if (state.logEndOffset !== endOffset) {
      throw new CatchUpDataError(`The snapshot ends at offset ${endOffset} instead of ${state.logEndOffset}`);
    }
    await batches.write();
    const own = this.#isReplacing
      ? []
      : this.#log.segments.filter(({ nextOffset }) => nextOffset > state.logStartOffset);
    const segments = [...own, ...batches.segments];
    for (const segment of segments.slice(0, -1)) segment.seal();
    for (const segment of batches.segments) segment.createdTimeMs = state.timeMs;
    return { state, segments };
  }

  noteUnfit(): void {
    if (this.#batches === undefined) return;
    this.#log.unfitCopy = { fromOffset: this.#fromOffset, sizeBytes: this.#log.incomingBytes, refusals: 0 };
  }

  /** Rejects early if this snapshot did not fit last time. Otherwise every attempt would fill the disk again. */
  async #refuseUnfit(fromOffset: number): Promise<void> {
    const { unfitCopy } = this.#log;
    if (unfitCopy?.fromOffset !== fromOffset || ++unfitCopy.refusals > REFUSALS_MAX) return;
    const { freeBytes } = await this.#resources.disk.space();
    if (freeBytes < this.#resources.catchUpFreeBytesMin + unfitCopy.sizeBytes) throw new NoRoomError(freeBytes);
  }

  async discard(): Promise<void> {
    await this.#batches?.discard();
  }
}

/** Reports any decoding error as bad stream data. */
function decoded<T>(decode: () => T): T {
  try {
    return decode();
  } catch (error) {
    throw new CatchUpDataError(`Cannot decode the snapshot: ${(error as Error).message}`, { cause: error });
  }
}
