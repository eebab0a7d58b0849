/**
 * The follower's side of a replica's snapshot transfers. Verified batches become new segments that extend or replace
 * the local log. The state comes last, and nothing takes effect before it.
 *
 * A transfer that breaks off leaves a {@link PartialCopy}, which the next one continues. Its base offsets are at or
 * above the log end, so its file names are free until the log grows. It is then abandoned.
 */
import { CatchUpDataError } from '../../../raft/catch-up-data-error.ts';
import type { CatchUpStream } from '../../../raft/state-machine.ts';
import type { LongWork } from '../../../std/long-work.ts';
import { IncomingBatches, NoRoomError } from '../log/incoming-batches.ts';
import type { LogSegment } from '../log/log-segment.ts';
import type { PartitionResources } from '../log/partition-resources.ts';
import type { SegmentedLog } from '../log/segmented-log.ts';
import { decodePartitionState } from '../partition-checkpoint.ts';
import { type BeginPiece, type CatchUpState, decodeCatchUpPiece, type KeptRange } from './catch-up-codec.ts';
import { PartialCopy } from './partial-copy.ts';

/** After this many refusals, a snapshot of unknown size that did not fit is retried: compaction may have shrunk it. */
const REFUSALS_MAX = 200;
/** Each save lists all segments, so it must also be paid for by this many bytes for each of them. */
const SAVE_BYTES_PER_SEGMENT = 256;

/** Makes the replica's old state fit for a long transfer, before any batch is written. */
type Prepare = (begin: BeginPiece) => Promise<void>;

/** A piece was damaged on its way, which says nothing about the earlier ones. */
class CorruptPieceError extends CatchUpDataError {}

export class CatchUpReceiver {
  readonly #resources: PartitionResources;
  readonly #log: SegmentedLog;
  #copy: PartialCopy | undefined;
  #isReceiving = false;
  /** Set if the last transfer lacked disk space. It needs at least `sizeBytes`. */
  #unfit: { readonly sizeBytes: number; refusals: number } | undefined;
  /** From the first transfer until one completes. */
  #work: { readonly sinceMs: number; movedMs: number; restarts: number } | undefined;

  constructor(resources: PartitionResources, log: SegmentedLog) {
    this.#resources = resources;
    this.#log = log;
  }

  get isReceiving(): boolean {
    return this.#isReceiving;
  }

  get kept(): KeptRange | undefined {
    return this.#copy?.range;
  }

  get sizeBytes(): number {
    return this.#copy?.sizeBytes ?? 0;
  }

  get unfitBytes(): number | undefined {
    return this.#unfit?.sizeBytes;
  }

  get progress(): Omit<LongWork, 'name'> | undefined {
    if (this.#work === undefined || this.#unfit !== undefined) return undefined;
    const { sinceMs, movedMs, restarts } = this.#work;
    const nowMs = this.#resources.clock.monotonicMs();
    const totalBytes = this.#copy?.totalBytes || undefined;
    return { doneBytes: this.sizeBytes, totalBytes, ageMs: nowMs - sinceMs, idleMs: nowMs - movedMs, restarts };
  }

  /** At a restart, finds the copy of the previous process. Returns its segments. */
  async restore(logEndOffset: number): Promise<readonly LogSegment[]> {
    this.#keep(await PartialCopy.load(this.#resources, this.#log, logEndOffset));
    if (this.#copy !== undefined) this.#moved();
    return this.#copy?.segments ?? [];
  }

  /** Call after each entry. A replica that applies entries again has no use for a copy of their batches. */
  didApply(): void {
    if (this.#isReceiving || (this.#work === undefined && this.#unfit === undefined)) return;
    if (this.#log.endOffset <= (this.kept?.from ?? -1)) return;
    this.abandon();
    this.#work = undefined;
    this.#unfit = undefined;
  }

  /** Frees the space of a copy that no transfer is working on. */
  abandon(): void {
    if (!this.#isReceiving) this.#discard();
  }

  close(): void {
    this.#keep(undefined);
  }

  /**
   * Receives the whole stream, and passes the state and the log's new segments to `adopt`, in the log's exclusive
   * section. Until then, the log changes only by `prepare`.
   */
  async receive<Result>(
    stream: CatchUpStream,
    prepare: Prepare,
    adopt: (state: CatchUpState, segments: readonly LogSegment[]) => Promise<Result>,
  ): Promise<Result> {
    const log = this.#log;
    let transfer: Transfer | undefined;
    this.#isReceiving = true;
    try {
      for await (const bytes of stream.pieces()) {
        const piece = decoded(() => decodeCatchUpPiece(bytes));
        if ((piece.kind === 'begin') !== (transfer === undefined))
          throw new CatchUpDataError('The snapshot must have one begin piece, at its start');
        if (piece.kind === 'begin') transfer = await this.#begin(stream, piece, prepare);
        else if (piece.kind === 'state') transfer!.takeState(piece.bytes);
        else await log.exclusive(() => transfer!.takeBatches(piece.bytes));
        if (piece.kind === 'data') this.#moved();
      }
      return await log.withCut(async (cut) => {
        if (transfer === undefined) throw new CatchUpDataError('The snapshot is incomplete');
        await log.writeOut(cut);
        const { state, segments } = await transfer.finish();
        this.#copy!.didComplete();
        this.#keep(undefined);
        [this.#work, this.#unfit, this.#isReceiving] = [undefined, undefined, false];
        return adopt(state, segments);
      });
    } catch (error) {
      await this.#breakOff(transfer, error);
      throw error;
    } finally {
      this.#isReceiving = false;
    }
  }

  async #begin({ index, term }: CatchUpStream, begin: BeginPiece, prepare: Prepare): Promise<Transfer> {
    const { plan } = begin;
    const isResumed = plan?.isResumed === true;
    if (isResumed && this.kept === undefined) throw new CorruptPieceError('The partial copy was abandoned meanwhile');
    if (!isResumed) this.#discard();
    const copy = this.#copy ?? new PartialCopy(this.#resources, this.#log);
    if (isResumed) await this.#log.exclusive(() => copy.dropBelow(plan.commonStartOffset));
    await prepare(begin);
    await this.#reserve(copy, plan?.dataBytes);
    this.#keep(Object.assign(copy, { index, term }));
    if (this.#work === undefined) this.#moved();
    return new Transfer(this.#resources, this.#log, copy, begin);
  }

  /** Rejects if the rest does not fit, instead of filling the disk at every attempt. */
  async #reserve(copy: PartialCopy, dataBytes: number | undefined): Promise<void> {
    const { disk, catchUpFreeBytesMin, partialCopies } = this.#resources;
    const isKnownUnfit = this.#unfit !== undefined && ++this.#unfit.refusals <= REFUSALS_MAX;
    const neededBytes = dataBytes ?? (isKnownUnfit ? this.#unfit!.sizeBytes : 0);
    if (neededBytes > 0 && catchUpFreeBytesMin > 0) {
      await this.#log.tidy();
      if ((await disk.space()).freeBytes < catchUpFreeBytesMin + neededBytes) await this.#log.droppedFilesRemoved();
      const { freeBytes } = await disk.space();
      // A copy that has begun goes first, or two of them could refuse each other.
      const others = copy.segments.length > 0 ? [] : [...partialCopies];
      const reservedBytes = others.reduce((sum, { missingBytes }) => sum + missingBytes, 0);
      if (freeBytes - reservedBytes < catchUpFreeBytesMin + neededBytes) {
        const isOwnLack = freeBytes < catchUpFreeBytesMin + neededBytes;
        if (isOwnLack && dataBytes !== undefined) this.#unfit = { sizeBytes: copy.sizeBytes + dataBytes, refusals: 0 };
        throw new NoRoomError(freeBytes - reservedBytes);
      }
    }
    copy.totalBytes = dataBytes === undefined ? 0 : copy.sizeBytes + dataBytes;
    this.#unfit = undefined;
  }

  /** Keeps what was received, unless it is in doubt or takes space that the broker needs for its other work. */
  async #breakOff(transfer: Transfer | undefined, error: unknown): Promise<void> {
    const { disk, catchUpFreeBytesMin } = this.#resources;
    if (error instanceof NoRoomError && transfer !== undefined)
      this.#unfit = { sizeBytes: Math.max(this.sizeBytes, this.#copy!.totalBytes), refusals: 0 };
    const isInvalid = error instanceof CatchUpDataError && !(error instanceof CorruptPieceError);
    if (this.kept === undefined || isInvalid || (await disk.space()).freeBytes < 2 * catchUpFreeBytesMin)
      this.#discard();
    else if (transfer !== undefined) await this.#log.exclusive(() => transfer.save()).catch(this.#discardUnfit);
    await this.#log.tidy();
  }

  readonly #discardUnfit = (error: unknown): void => {
    if (!(error instanceof NoRoomError)) throw error;
    this.#discard();
  };

  #discard(): void {
    if (this.#copy === undefined) return;
    if (this.#work !== undefined && this.#copy.sizeBytes > 0) this.#work.restarts++;
    this.#copy.abandon();
    this.#keep(undefined);
    this.#log.tidy().catch(this.#resources.onFailure);
  }

  #keep(copy: PartialCopy | undefined): void {
    const { partialCopies } = this.#resources;
    if (this.#copy !== undefined) partialCopies.delete(this.#copy);
    if (copy !== undefined) partialCopies.add(copy);
    this.#copy = copy;
  }

  #moved(): void {
    const nowMs = this.#resources.clock.monotonicMs();
    this.#work ??= { sinceMs: nowMs, movedMs: nowMs, restarts: 0 };
    this.#work.movedMs = nowMs;
  }
}

/** The pieces of one transfer after its first. Its async methods run in the log's exclusive section. */
class Transfer {
  readonly #resources: PartitionResources;
  readonly #log: SegmentedLog;
  readonly #copy: PartialCopy;
  readonly #batches: IncomingBatches;
  /** The leader's log starts after the local log's end, so the local log is discarded. */
  readonly #isReplacing: boolean;
  readonly #keptTo: number;
  readonly #stateBytes: number;
  readonly #statePieces: Uint8Array[] = [];
  #stateReceived = 0;
  #unsavedBytes = 0;

  constructor(resources: PartitionResources, log: SegmentedLog, copy: PartialCopy, begin: BeginPiece) {
    const { fromOffset, gapsTo = 0, stateBytes } = begin;
    this.#resources = resources;
    this.#log = log;
    this.#copy = copy;
    this.#isReplacing = (copy.range?.from ?? fromOffset) > log.endOffset;
    this.#keptTo = copy.range?.to ?? 0;
    this.#stateBytes = stateBytes;
    const options = { fromOffset, gapsTo, knownTo: () => this.#knownTo, segments: copy.segments };
    this.#batches = new IncomingBatches(resources, log, options);
  }

  /** Entries may have been applied between the request and the first piece. */
  get #knownTo(): number {
    return Math.max(this.#keptTo, this.#isReplacing ? 0 : this.#log.endOffset);
  }

  async takeBatches(bytes: Uint8Array): Promise<void> {
    const { budgets } = this.#resources;
    await this.#batches.take(bytes);
    this.#unsavedBytes += bytes.length;
    const dueBytes = Math.max(budgets.copySaveBytes, this.#copy.segments.length * SAVE_BYTES_PER_SEGMENT);
    if (this.#unsavedBytes < dueBytes || this.#copy.range === undefined) return;
    budgets.filled('copySaveBytes');
    await this.save();
  }

  async save(): Promise<void> {
    this.#unsavedBytes = 0;
    await this.#batches.write();
    await this.#copy.save();
  }

  takeState(bytes: Uint8Array): void {
    this.#stateReceived += bytes.length;
    if (this.#stateReceived > this.#stateBytes)
      throw new CatchUpDataError('The snapshot state is larger than announced');
    this.#statePieces.push(bytes);
  }

  /** The last of the log's new segments is active. */
  async finish(): Promise<{ readonly state: CatchUpState; readonly segments: readonly LogSegment[] }> {
    const batches = this.#batches;
    if (this.#stateReceived !== this.#stateBytes || !batches.isWhole) {
      throw new CatchUpDataError('The snapshot is incomplete');
    }
    const state = decoded(() => decodePartitionState(Buffer.concat(this.#statePieces)));
    const endOffset = Math.max(batches.nextOffset, this.#knownTo);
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
}

/** Reports any decoding error as bad stream data. */
function decoded<T>(decode: () => T): T {
  try {
    return decode();
  } catch (error) {
    throw new CorruptPieceError(`Cannot decode the snapshot: ${(error as Error).message}`, { cause: error });
  }
}
