/** The topics of a running mirror: which there are, and how far each is. */
import pMap from 'p-map';
import type { MirrorProblem, TopicReport } from '../../admin-api/mirror.ts';
import { isInternalTopic } from '../../kafka-protocol/internal-topics.ts';
import { MIRROR_CONFIG } from '../../std/mirror-configs.ts';
import { alterConfigs } from '../configs.ts';
import type { Metadata } from '../kafka-client.ts';
import { type Clusters, onSource, problemOf } from './clusters.ts';
import { type FollowedTopic, followTopic, type TopicMetadata, type TopicPair } from './follow-topic.ts';
import { PartitionProgress } from './partition-progress.ts';

const TOPICS_AT_ONCE = 8;
/** The stored time is renewed after this share of delete.retention.ms, within these bounds. */
const SYNC = { share: 0.1, minMs: 10_000, maxMs: 3_600_000 };

export interface MirroredTopic extends FollowedTopic {
  readonly partitions: readonly PartitionProgress[];
}

export class MirroredTopics {
  readonly #clusters: Clusters;
  readonly #matches: (topic: string) => boolean;
  readonly #servers: string;
  readonly #topics = new Map<string, MirroredTopic>();
  readonly #problems = new Map<string, MirrorProblem>();

  constructor(clusters: Clusters, matches: (topic: string) => boolean, servers: string) {
    this.#clusters = clusters;
    this.#matches = matches;
    this.#servers = servers;
  }

  /** Without those whose copy has stopped for good. */
  get byName(): ReadonlyMap<string, MirroredTopic> {
    return this.#topics;
  }

  async refresh(): Promise<void> {
    const { source, target } = this.#clusters;
    const [theirs, ours] = await Promise.all([source.metadata(null).catch(onSource), target.metadata(null)]);
    const [from, to] = [this.#matching(theirs), this.#matching(ours)];
    const names = new Set([...from.keys(), ...to.keys()]);
    for (const known of [this.#topics, this.#problems])
      for (const topic of known.keys()) if (!names.has(topic)) known.delete(topic);
    await pMap(names, (topic) => this.#follow({ topic, theirs: from.get(topic), ours: to.get(topic) }), {
      concurrency: TOPICS_AT_ONCE,
    });
  }

  reports(): TopicReport[] {
    const nowMs = this.#clusters.target.clock.wallMs();
    return [...new Set([...this.#topics.keys(), ...this.#problems.keys()])].sort().map((topic) => {
      const known = this.#topics.get(topic);
      const problem = this.#problems.get(topic) ?? null;
      if (known === undefined) return { topic, lag: null, lagMs: null, total: 0, problem };
      const { mirror, partitions } = known;
      const isPromoted = mirror.promotedOffsets !== undefined;
      const lags = partitions.map(({ lag, source, partition }) =>
        isPromoted ? source && Math.max(0, source.end - (mirror.lateOffsets[partition] ?? 0)) : lag,
      );
      const isKnown = !lags.includes(undefined);
      return {
        topic,
        lag: isKnown ? lags.reduce<number>((sum, lag) => sum + lag!, 0) : null,
        lagMs: isKnown && !isPromoted ? Math.round(Math.max(...partitions.map((each) => each.lagMs(nowMs)))) : null,
        total: partitions.reduce((sum, { source }) => sum + (source ? source.end - source.start : 0), 0),
        problem: isPromoted ? null : (problem ?? partitions.map((each) => each.problem).find(Boolean) ?? null),
      };
    });
  }

  #matching({ topics }: Metadata): Map<string, TopicMetadata> {
    const named = topics.filter(
      ({ name, isInternal }) => !isInternal && !isInternalTopic(name!) && this.#matches(name!),
    );
    return new Map(named.map((topic) => [topic.name!, topic]));
  }

  async #follow(pair: TopicPair): Promise<void> {
    const { topic } = pair;
    // A copy that was deleted starts over.
    if (pair.ours === undefined) this.#topics.delete(topic);
    try {
      const followed = await followTopic(this.#clusters, pair, this.#servers);
      this.#problems.delete(topic);
      if (followed === undefined) return void this.#topics.delete(topic);
      const known = this.#topics.get(topic)?.partitions;
      const partitions = Array.from(
        { length: followed.partitionCount },
        (_, partition) => known?.[partition] ?? new PartitionProgress({ topic, partition }, followed.mirror.syncedMs),
      );
      this.#topics.set(topic, { ...followed, partitions });
      await this.#storeSynced({ ...followed, partitions });
    } catch (error) {
      const problem = problemOf(error);
      if (problem.isFinal) this.#topics.delete(topic);
      // A running copy shows for itself whether the clusters work.
      if (!this.#topics.has(topic)) this.#problems.set(topic, problem);
    }
  }

  /** Without it, a mirror that starts again could not tell whether it has missed tombstones. */
  async #storeSynced({ topic, mirror, deleteRetentionMs, partitions }: MirroredTopic): Promise<void> {
    if (deleteRetentionMs === undefined) return;
    const syncedMs = Math.floor(Math.min(...partitions.map((each) => each.syncedMs)));
    if (syncedMs - mirror.syncedMs < Math.min(Math.max(SYNC.share * deleteRetentionMs, SYNC.minMs), SYNC.maxMs)) return;
    const changes = [{ name: MIRROR_CONFIG.syncedMs, value: `${syncedMs}` }];
    await alterConfigs(this.#clusters.target, { kind: 'topic', name: topic }, changes);
  }
}
