/** Holds up the source's groups on the target, and keeps their offsets there until they are promoted. */
import pMap from 'p-map';
import { type GroupReport, type MirrorProblem, mirrorProblem } from '../../admin-api/mirror.ts';
import { describeGroup, type ListedGroup, listGroups } from '../admin/groups.ts';
import { requireOffsets } from '../list-offsets.ts';
import { nameOf, type TopicPartition } from '../topic-partition.ts';
import { type Clusters, onSource, problemOf } from './clusters.ts';
import {
  expectUnused,
  type GroupOffset,
  readGroupOffsets,
  readGroupState,
  setGroupState,
  storeGroupOffsets,
} from './group-offsets.ts';
import type { MirroredTopic } from './mirrored-topics.ts';

const GROUPS_AT_ONCE = 8;
/** Offsets that are not committed again expire. */
const RENEWAL_MS = 3_600_000;

interface Scope {
  hasTopic(topic: string): boolean;
  hasGroup(group: string): boolean;
}

export class MirroredGroups {
  readonly #clusters: Clusters;
  readonly #topics: ReadonlyMap<string, MirroredTopic>;
  readonly #scope: Scope;
  /** What was last stored for each group, so that an idle one costs the target nothing. */
  readonly #stored = new Map<string, { readonly text: string; readonly atMs: number }>();
  #problems = new Map<string, MirrorProblem | null>();

  constructor(clusters: Clusters, topics: ReadonlyMap<string, MirroredTopic>, scope: Scope) {
    this.#clusters = clusters;
    this.#topics = topics;
    this.#scope = scope;
  }

  reports(): GroupReport[] {
    return Array.from(this.#problems, ([group, problem]) => ({ group, problem }));
  }

  async refresh(): Promise<void> {
    const groups = (await listGroups(this.#clusters.source).catch(onSource)).filter(({ group }) =>
      this.#scope.hasGroup(group),
    );
    const problems = new Map<string, MirrorProblem | null>();
    const follow = async (listed: ListedGroup): Promise<void> => {
      const problem = await this.#follow(listed).catch(problemOf);
      if (problem !== undefined) problems.set(listed.group, problem);
    };
    await pMap(groups, follow, { concurrency: GROUPS_AT_ONCE });
    this.#problems = problems;
    for (const group of this.#stored.keys()) if (!problems.has(group)) this.#stored.delete(group);
  }

  /** Undefined if the group reads no chosen topic. It is held up even before the target has that topic. */
  async #follow({ group, state, type }: ListedGroup): Promise<MirrorProblem | null | undefined> {
    const { source, target } = this.#clusters;
    const isMirrored = ({ topic, partition }: TopicPartition): boolean =>
      partition < (this.#topics.get(topic)?.partitionCount ?? 0);
    const members = state === 'Empty' ? [] : (await describeGroup(source, group).catch(onSource)).members;
    const isChosen = ({ topic }: TopicPartition): boolean => this.#scope.hasTopic(topic);
    const assigned = members.flatMap(({ partitions }) => partitions).filter(isChosen);
    if (type.toLowerCase() === 'share') return assigned.length === 0 ? undefined : shareGroupProblem(group);
    const chosen = (await readGroupOffsets(source, group).catch(onSource)).offsets.filter(isChosen);
    if (chosen.length + assigned.length === 0) return undefined;
    const offsets = chosen.filter(isMirrored);
    const committed = new Set(offsets.map(nameOf));
    const uncommitted = assigned.filter((each) => isMirrored(each) && !committed.has(nameOf(each)));
    const [text, atMs] = [JSON.stringify([offsets, uncommitted]), target.clock.monotonicMs()];
    const stored = this.#stored.get(group);
    if (stored?.text === text && atMs - stored.atMs < RENEWAL_MS) return null;
    await this.#store(group, offsets, uncommitted).catch(async (error) => {
      if (['none', 'following'].includes(await readGroupState(target, group))) throw error;
    });
    this.#stored.set(group, { text, atMs });
    return null;
  }

  async #store(group: string, offsets: readonly GroupOffset[], uncommitted: readonly TopicPartition[]): Promise<void> {
    const { source, target } = this.#clusters;
    const state = await readGroupState(target, group);
    if (state === 'none') {
      await expectUnused(target, group);
      await setGroupState(target, group, 'following');
    } else if (state !== 'following') return;
    const earlier = new Map((await readGroupOffsets(target, group)).offsets.map((each) => [nameOf(each), each]));
    // Such a consumer has started at the end, and here it would start at a later one.
    const fresh = uncommitted.filter((each) => !earlier.has(nameOf(each)));
    const ends =
      fresh.length === 0
        ? []
        : await requireOffsets(source, fresh, 'latest', { isolation: 'read_committed' }).catch(onSource);
    const firstSeen = fresh.map(({ topic, partition }, at) => ({ topic, partition, offset: ends[at]!, metadata: '' }));
    for (const each of [...firstSeen, ...offsets]) earlier.set(nameOf(each), each);
    await storeGroupOffsets(target, group, 'following', [...earlier.values()]);
  }
}

function shareGroupProblem(group: string): MirrorProblem {
  const remedy =
    'Let it finish its records on the source, and start it here at the promoted offsets. Then leave it out of --groups';
  return mirrorProblem(`Group ${group} is a share group, whose attempts and locks cannot be read`, remedy, true);
}
