/** Keeps a copy running for each partition that can have one, watches the source's bounds, and deletes what it deletes. */
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { ageText } from '../../std/age-text.ts';
import { leadersIn } from '../leaders.ts';
import { offsetsAt } from '../list-offsets.ts';
import { RequestError } from '../request-error.ts';
import { nameOf } from '../topic-partition.ts';
import { deleteRecords } from '../topics.ts';
import { type Clusters, MirrorStop, onSource, problemOf } from './clusters.ts';
import { acceptLoss, comparePartitions, LOOKUP_MS } from './compare-partitions.ts';
import { Copier, type CopyPlan } from './copier.ts';
import { readMirror } from './follow-topic.ts';
import type { MirroredTopic } from './mirrored-topics.ts';
import type { PartitionProgress } from './partition-progress.ts';

export class PartitionKeeper {
  readonly #clusters: Clusters;
  readonly #topics: ReadonlyMap<string, MirroredTopic>;
  readonly #acceptsLoss: (topic: string) => boolean;
  readonly #copier: Copier;
  #copied = new Set<PartitionProgress>();

  constructor(clusters: Clusters, topics: ReadonlyMap<string, MirroredTopic>, acceptsLoss: (topic: string) => boolean) {
    this.#clusters = clusters;
    this.#topics = topics;
    this.#acceptsLoss = acceptsLoss;
    this.#copier = new Copier(clusters);
  }

  async startCopies(): Promise<void> {
    const wanted = new Set(this.#following());
    for (const progress of this.#copied) if (!wanted.has(progress)) this.#copier.stop(nameOf(progress));
    this.#copied = wanted;
    const due = [...wanted].filter((each) => !this.#copier.has(nameOf(each)) && each.isDue(this.#nowMs));
    if (due.length === 0) return;
    const plans: (CopyPlan | Error)[] = await this.#plan(due).catch((error: Error) => due.map(() => error));
    for (const [at, plan] of plans.entries()) if (plan instanceof Error) await this.#fail(due[at]!, plan);
    this.#copier.start(plans.filter((plan): plan is CopyPlan => !(plan instanceof Error)));
  }

  async watchSource(): Promise<void> {
    const { source, target } = this.#clusters;
    const all = [...this.#topics.values()].flatMap(({ partitions }) => partitions);
    if (all.length === 0) return;
    const askedMs = this.#nowMs;
    const [starts, ends] = await Promise.all([
      offsetsAt(source, all, 'earliest', { timeoutMs: LOOKUP_MS }),
      offsetsAt(source, all, 'latest', { timeoutMs: LOOKUP_MS, isolation: 'read_committed' }),
    ]).catch(() => [[], []]);
    for (const [at, progress] of all.entries()) {
      const [start, end] = [starts[at], ends[at]];
      if (typeof start === 'number' && typeof end === 'number') progress.noteSource(start, end, askedMs);
      else progress.source = undefined;
      if (this.#copier.has(nameOf(progress))) progress.noteRunning(askedMs);
    }
    const trims = this.#following().flatMap((progress) => {
      const offset = Math.min(progress.source?.start ?? 0, progress.end ?? 0);
      const { topic, partition } = progress;
      return this.#copier.has(nameOf(progress)) && offset > progress.start
        ? [{ topic, partition, offset, progress }]
        : [];
    });
    if (trims.length === 0) return;
    for (const [at, start] of (await deleteRecords(target, trims)).entries()) {
      if (start instanceof RequestError) throw start;
      if (typeof start === 'number') trims[at]!.progress.start = start;
    }
  }

  close(): void {
    this.#copier.close();
  }

  get #nowMs(): number {
    return this.#clusters.target.clock.wallMs();
  }

  #following(): PartitionProgress[] {
    return [...this.#topics.values()].flatMap(({ mirror, partitions }) => (mirror.promotedOffsets ? [] : partitions));
  }

  async #plan(due: readonly PartitionProgress[]): Promise<(CopyPlan | Error)[]> {
    const { source, target } = this.#clusters;
    const topics = new Map(due.map(({ topic }) => [topic, this.#topics.get(topic)!]));
    const names = [...topics.keys()];
    const [theirs, ours] = await Promise.all([source.metadata(names).catch(onSource), target.metadataOf(due)]);
    const compared = await comparePartitions(
      this.#clusters,
      due.map(({ topic, partition }) => {
        const isCompacted = topics.get(topic)!.deleteRetentionMs !== undefined;
        return { topic, partition, isCompacted, acceptsLoss: this.#acceptsLoss(topic) };
      }),
    );
    const leaders = leadersIn(ours, due);
    return due.map((progress, at) => {
      const { topic, partition } = progress;
      const [bounds, leader] = [compared[at]!, leaders[at]!];
      const [from, to] = [theirs, ours].map((metadata) => metadata.topics.find(({ name }) => name === topic));
      const sourceTopicId = topics.get(topic)!.mirror.topicId;
      if (from?.topicId !== sourceTopicId) return new Error(`The source's topic ${topic} is gone or replaced`);
      if (bounds instanceof Error) return bounds;
      if (leader instanceof Error) return leader;
      progress.start = bounds.start;
      progress.end = bounds.end;
      const epoch = from.partitions.find(({ partitionIndex }) => partitionIndex === partition)?.leaderEpoch ?? -1;
      return {
        ...{ topic, partition, leader, topicId: to!.topicId, sourceTopicId },
        ...bounds,
        epoch: Math.max(epoch, progress.epoch),
        whyNotCompacted: () => this.#whyNotCompacted(progress),
        onStored: ({ next, lastMs }) => progress.noteStored(next, lastMs),
        onEnd: (reason) => {
          if (reason instanceof Error) void this.#fail(progress, reason);
          else progress.epoch = reason.epoch;
        },
      } satisfies CopyPlan;
    });
  }

  async #fail(progress: PartitionProgress, error: Error): Promise<void> {
    const code = error instanceof RequestError ? error.code : undefined;
    // Another mirror was faster.
    if (code === ErrorCode.OFFSET_OUT_OF_RANGE) return;
    // A topic that has just been promoted rejects copies, and soon differs from its source.
    const mayBePromoted = error instanceof MirrorStop || code === ErrorCode.POLICY_VIOLATION;
    const mirror = mayBePromoted
      ? await readMirror(this.#clusters.target, progress.topic).catch(() => undefined)
      : undefined;
    const problem = problemOf(error);
    progress.noteFailure(mirror?.promotedOffsets ? { ...problem, isFinal: false } : problem, this.#nowMs);
  }

  /** The source may have removed a tombstone, and the copy would keep the value that it was to delete. */
  #whyNotCompacted({ topic, partition, syncedMs }: PartitionProgress): MirrorStop | undefined {
    const { deleteRetentionMs = Number.POSITIVE_INFINITY } = this.#topics.get(topic) ?? {};
    const behindMs = this.#nowMs - syncedMs;
    if (behindMs <= deleteRetentionMs || this.#acceptsLoss(topic)) return undefined;
    const cause = `${nameOf({ topic, partition })} has been behind for ${ageText(behindMs)}, beyond delete.retention.ms=${deleteRetentionMs}, so it could keep keys that the source has deleted`;
    return new MirrorStop(
      cause,
      `Raise that config on the source, and delete the topic here to copy it anew. ${acceptLoss(topic)}`,
    );
  }
}
