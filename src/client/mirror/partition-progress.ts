/** What a mirror knows of one partition. It serves the reports and the search for missed tombstones, and never a write. */
import type { MirrorProblem } from '../../admin-api/mirror.ts';
import type { TopicPartition } from '../topic-partition.ts';

/** Failures that end sooner are those of an ordinary failover. */
const PATIENCE_MS = 10_000;
const RETRY_MS = { usual: 250, final: 10_000 };

export class PartitionProgress implements TopicPartition {
  readonly topic: string;
  readonly partition: number;
  /** The target's bounds. */
  start = 0;
  end: number | undefined;
  /** The source's, unless it does not tell. */
  source: { readonly start: number; readonly end: number } | undefined;
  /** The highest leader epoch of its batches. */
  epoch = -1;
  /** The time of the last record that was copied. */
  lastMs = -1;
  /** The target has all that the source had at this time, or else the copy began then. */
  syncedMs: number;
  #hasCaughtUp = false;
  /** The source's end at some time, which the copy has yet to reach. */
  #goal: { readonly end: number; readonly atMs: number } | undefined;
  #failure: { readonly problem: MirrorProblem; readonly sinceMs: number; readonly atMs: number } | undefined;

  constructor({ topic, partition }: TopicPartition, syncedMs: number) {
    this.topic = topic;
    this.partition = partition;
    this.syncedMs = syncedMs;
  }

  get lag(): number | undefined {
    const { source, end } = this;
    return source && end !== undefined ? Math.max(0, source.end - Math.max(end, source.start)) : undefined;
  }

  lagMs(nowMs: number): number {
    if (!this.lag) return 0;
    return Math.max(
      0,
      nowMs - (this.#hasCaughtUp || this.lastMs < 0 ? Math.max(this.syncedMs, this.lastMs) : this.lastMs),
    );
  }

  /** `askedMs` is from before the source was asked. */
  noteSource(start: number, end: number, askedMs: number): void {
    this.source = { start, end };
    if (this.#goal === undefined || this.lag === 0) this.#goal = { end, atMs: askedMs };
    this.#checkGoal();
  }

  noteStored(next: number, lastMs: number): void {
    this.end = next;
    if (lastMs >= 0) this.lastMs = lastMs;
    this.#failure = undefined;
    this.#checkGoal();
  }

  noteFailure(problem: MirrorProblem, atMs: number): void {
    this.#failure = { problem, sinceMs: this.#failure?.sinceMs ?? atMs, atMs };
  }

  /** A copy that has nothing to write shows only by lasting that its problem is over. */
  noteRunning(nowMs: number): void {
    if (this.lag === 0 && nowMs - (this.#failure?.atMs ?? 0) > PATIENCE_MS / 2) this.#failure = undefined;
  }

  /** A failure that is not repeated is none: among many partitions, the next write may be long in coming. */
  get problem(): MirrorProblem | undefined {
    const failure = this.#failure;
    return failure && (failure.problem.isFinal || failure.atMs - failure.sinceMs > PATIENCE_MS)
      ? failure.problem
      : undefined;
  }

  isDue(nowMs: number): boolean {
    const failure = this.#failure;
    return (
      failure === undefined || Math.abs(nowMs - failure.atMs) >= RETRY_MS[failure.problem.isFinal ? 'final' : 'usual']
    );
  }

  #checkGoal(): void {
    if (this.#goal === undefined || (this.end ?? -1) < this.#goal.end) return;
    this.syncedMs = Math.max(this.syncedMs, this.#goal.atMs);
    this.#hasCaughtUp = true;
    this.#goal = undefined;
  }
}
