/**
 * The job ids of a partition. An id is taken while its job waits for an attempt, or its window lasts. That is decided
 * whenever the id is claimed, so a row that is no longer taken only costs memory until the leader has it removed.
 */
import type { IdClaim, TakenId } from '../../../kafka-protocol/id-claims.ts';
import type { OffsetRange } from '../../../std/offset-range.ts';
import { hasStarted, mayRunAgain } from '../shares/share-state.ts';
import type { CancelledJobs } from './cancelled-jobs.ts';
import type { IdRow, IdTable } from './id-table.ts';
import type { JobProgress, JobStage } from './job-progress.ts';

/** What the leader puts into the entry beside the claims. */
export interface IdTerms {
  /** The job clock. */
  readonly nowMs: number;
  /** The most that {@link JobIds.size} may be afterwards. */
  readonly sizeMax: number;
  /** From feature level 18, a running job can get a successor, and a claim can replace a job. */
  readonly hasSuccessors: boolean;
}

export type IdVerdict =
  { readonly kind: 'free' | 'full' } | { readonly kind: 'taken'; readonly taken: readonly TakenId[] };

export class JobIds {
  readonly #table: IdTable;
  readonly #progress: JobProgress;
  readonly #cancelled: CancelledJobs;

  constructor(table: IdTable, progress: JobProgress, cancelled: CancelledJobs) {
    this.#table = table;
    this.#progress = progress;
    this.#cancelled = cancelled;
  }

  get rowCount(): number {
    return this.#table.size;
  }

  /** A run of cancelled jobs takes about as much memory as a row. */
  get size(): number {
    return this.#table.size + this.#cancelled.offsets.rangeCount;
  }

  snapshot(): Uint8Array[] {
    return this.#table.snapshot();
  }

  /** The job that has the id, unless it has ended and its window too. */
  holderOf(hash: Uint8Array, nowMs: number): IdRow | undefined {
    const holder = this.#rowOf(hash);
    return holder && (nowMs < holder.untilMs || this.#stageOf(holder) !== 'ended') ? holder : undefined;
  }

  check(claims: readonly IdClaim[], terms: IdTerms): IdVerdict {
    const taken: TakenId[] = [];
    let growth = 0;
    for (const claim of claims) {
      const holder = this.#rowOf(claim.hash);
      if (claim.changes !== undefined && !this.#isPendingAt(holder, claim.changes))
        taken.push({ index: claim.index, offset: holder?.offset ?? claim.changes });
      else if (holder === undefined) growth++;
      else if (this.#rejects(holder, claim, terms)) taken.push({ index: claim.index, offset: holder.offset });
      else if (claim.replaces) growth++;
    }
    if (taken.length > 0) return { kind: 'taken', taken };
    return { kind: growth > 0 && this.size + growth > terms.sizeMax ? 'full' : 'free' };
  }

  didAppend(claims: readonly IdClaim[], baseOffset: number, { nowMs, hasSuccessors }: IdTerms): void {
    for (const { index, hash, runAtMs, windowMs, replaces, changes } of claims) {
      const offset = baseOffset + index;
      const earlier = hasSuccessors ? this.#rowOf(hash) : undefined;
      if (earlier !== undefined && replaces) this.#cancel(earlier);
      if (earlier !== undefined) this.#follow(offset, earlier.offset);
      const keptMs = changes === undefined ? 0 : (earlier?.untilMs ?? 0);
      this.#table.set(hash, { offset, runAtMs, untilMs: windowMs > 0 ? nowMs + windowMs : keptMs });
    }
  }

  /** Returns false unless the job at `offset` is unfinished, and has the id or is waited for by the job that has it. */
  cancel(hash: Uint8Array, offset: number): boolean {
    const holder = this.#rowOf(hash);
    if (holder === undefined) return false;
    if (holder.offset !== offset) {
      const isAwaited = this.#progress.predecessorsOf(holder.offset).includes(offset);
      if (!isAwaited || this.#stageOf(started(offset)) === 'ended') return false;
      this.#cancel(started(offset));
      return true;
    }
    if (this.#stageOf(holder) === 'ended') return false;
    // The next job with this id must wait for one that is still running.
    const running = this.#cancel(holder);
    if (running === undefined) this.#table.remove(this.#table.find(hash));
    else this.#table.set(hash, running);
    return true;
  }

  hasTaken(nowMs: number): boolean {
    for (let row = this.rowCount - 1; row >= 0; row--) if (this.#isKept(this.#table.at(row), nowMs)) return true;
    return false;
  }

  countFree({ from, to }: OffsetRange, nowMs: number): number {
    const { reachedTo } = this.#progress;
    let count = 0;
    for (let row = Math.min(to, this.rowCount) - 1; row >= from; row--)
      if (this.#table.offsetAt(row) < reachedTo && !this.#isKept(this.#table.at(row), nowMs)) count++;
    return count;
  }

  removeFree({ from, to }: OffsetRange, nowMs: number): void {
    for (let row = Math.min(to, this.rowCount) - 1; row >= from; row--)
      if (!this.#isKept(this.#table.at(row), nowMs)) this.#table.remove(row);
  }

  #rowOf(hash: Uint8Array): IdRow | undefined {
    const row = this.#table.find(hash);
    return row === -1 ? undefined : this.#table.at(row);
  }

  #isKept({ offset, runAtMs, untilMs }: IdRow, nowMs: number): boolean {
    return nowMs < untilMs || !this.#progress.isFinished(offset, runAtMs);
  }

  /** A job does not get its id back when it is retried, whether or not its row is still there. */
  #stageOf({ offset, runAtMs }: IdRow): JobStage {
    if (this.#progress.hasMark(offset)) return 'ended';
    const stage = this.#progress.stageOf(offset, runAtMs);
    return stage === 'pending' && this.#cancelled.offsets.at(offset) ? 'ended' : stage;
  }

  #isPendingAt(holder: IdRow | undefined, offset: number): boolean {
    return holder?.offset === offset && this.#stageOf(holder) === 'pending';
  }

  /** A running job may have read its data already, so only its window can stand for a new one. */
  #rejects(holder: IdRow, { replaces }: IdClaim, { nowMs, hasSuccessors }: IdTerms): boolean {
    if (!hasSuccessors && !this.#cancelled.offsets.at(holder.offset)) return this.#isKept(holder, nowMs);
    return this.#stageOf(holder) === 'pending' ? !replaces : nowMs < holder.untilMs;
  }

  /** Cancels the job and those that it waits for, and returns one of them that is running. */
  #cancel(job: IdRow): IdRow | undefined {
    const all = [job, ...this.#progress.predecessorsOf(job.offset).map(started)];
    const jobs = all.filter((each) => this.#stageOf(each) !== 'ended');
    const running = jobs.find((each) => this.#stageOf(each) === 'running');
    for (const { offset, runAtMs } of jobs) {
      if (this.#cancelled.offsets.at(offset)) continue;
      this.#cancelled.add(offset, running !== undefined);
      for (const group of this.#progress.groups)
        if (!group.isFinished(offset, runAtMs)) group.noteCancelled(offset, runAtMs);
    }
    return running;
  }

  /** Otherwise the earlier job could write last. A job that replaces a successor takes over its wait. */
  #follow(offset: number, earlier: number): void {
    for (const group of this.#progress.groups) {
      const last = group.unfinished.at(earlier);
      const inherited = this.#cancelled.offsets.at(earlier) && group.successors.waiting.at(earlier);
      const predecessor = hasStarted(last) && mayRunAgain(last!) ? earlier : inherited;
      if (predecessor !== undefined) group.addSuccessor(offset, predecessor);
    }
  }
}

/** A job that has started is in no block, so its time no longer matters. */
function started(offset: number): IdRow {
  return { offset, runAtMs: undefined, untilMs: 0 };
}
