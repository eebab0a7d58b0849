/**
 * The follower's end of a partition's catch-up: batches become new segments behind the own log (or instead of it), verified one by one; the state comes last.
 *
 * Nothing of it is believed before all of it is there: the new segments are files that no checkpoint names, removed again if the stream fails and cut by restore after a crash. Base offsets only
 * grow, so they never meet a file of the old log.
 */
import { CatchUpDataError } from '../../raft/catch-up-data-error.ts';
import type { CatchUpStream } from '../../raft/state-machine.ts';
import { type CatchUpPiece, type CatchUpState, decodeCatchUpPiece } from './catch-up-codec.ts';
import { IncomingBatches, NoRoomError } from './log/incoming-batches.ts';
import type { LogSegment } from './log/log-segment.ts';
import type { PartitionResources } from './log/partition-resources.ts';
import type { SegmentedLog } from './log/segmented-log.ts';
import { decodePartitionState } from './partition-checkpoint.ts';

/** Then a copy that did not fit is tried again, because compaction may have made it smaller. */
const REFUSALS_MAX = 200;

export interface ReceivedCatchUp {
  readonly state: CatchUpState;
  /** All segments of the log from now on, the last one open. */
  readonly segments: readonly LogSegment[];
}

/** Takes the whole stream. The own log must be written out, and stays as it is: the caller adopts the result. Rejects if anything does not fit, with no trace left. */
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
  /** The own log is history: the leader's begins behind its end. */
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
      if (this.#batches !== undefined) throw new CatchUpDataError('A catch-up begins twice');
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
      throw new CatchUpDataError('A catch-up does not begin with its first piece');
    else if (piece.kind === 'data') await this.#batches.take(piece.bytes);
    else {
      this.#stateReceived += piece.bytes.length;
      if (this.#stateReceived > this.#stateBytes) throw new CatchUpDataError('A catch-up has more state than it said');
      this.#statePieces.push(piece.bytes);
    }
  }

  async finish(): Promise<ReceivedCatchUp> {
    const batches = this.#batches;
    if (batches === undefined || this.#stateReceived !== this.#stateBytes || !batches.isWhole) {
      throw new CatchUpDataError('A catch-up ends early');
    }
    const state = decoded(() => decodePartitionState(Buffer.concat(this.#statePieces)));
    const endOffset = Math.max(batches.nextOffset, this.#isReplacing ? 0 : this.#log.endOffset);
    if (state.logEndOffset !== endOffset) {
      throw new CatchUpDataError(`A catch-up ends at offset ${endOffset} instead of ${state.logEndOffset}`);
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

  /** Otherwise every attempt would fill the disk again, only to be thrown away. */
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

/** What cannot be decoded is the stream's fault, whoever finds it. */
function decoded<T>(decode: () => T): T {
  try {
    return decode();
  } catch (error) {
    throw new CatchUpDataError(`A catch-up cannot be decoded: ${(error as Error).message}`, { cause: error });
  }
}
