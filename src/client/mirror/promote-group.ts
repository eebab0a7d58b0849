/** Gives a group its last offsets from the source, and lets it run on the target. */
import { counted } from '../../std/counted.ts';
import type { MirrorConfigs } from '../../std/mirror-configs.ts';
import { describeGroup } from '../admin/groups.ts';
import type { KafkaClient } from '../kafka-client.ts';
import { requireOffsets } from '../list-offsets.ts';
import { nameOf } from '../topic-partition.ts';
import { awaitReady, type Patience } from './await-ready.ts';
import { type Clusters, onSource } from './clusters.ts';
import { readMirror } from './follow-topic.ts';
import {
  expectUnused,
  type GroupOffset,
  readGroupOffsets,
  readGroupState,
  setGroupState,
  storeGroupOffsets,
} from './group-offsets.ts';

export interface PromotedOffset extends GroupOffset {
  /** What the source had, if that is beyond the copy. */
  readonly wanted?: number;
  /** The group had committed nothing there. */
  readonly isFirstSeen?: boolean;
}

export interface GroupOptions extends Patience {
  /** Offsets in topics that are not mirrored are left behind. */
  readonly ignoresOtherTopics: boolean;
}

/** Undefined if it was promoted before. */
export async function promoteGroup(
  clusters: Clusters,
  group: string,
  options: GroupOptions,
): Promise<readonly PromotedOffset[] | undefined> {
  const { source, target } = clusters;
  const state = await readGroupState(target, group);
  if (state === 'promoted') return undefined;
  if (state === 'none') await expectUnused(target, group);
  async function look(): Promise<{ value: PromotedOffset[] } | { obstacle: string }> {
    const { members, type } = await describeGroup(source, group).catch(onSource);
    if (type === 'share') throw new Error(`Group ${group} is a share group, whose state cannot be copied`);
    if (members.length > 0)
      return { obstacle: `Group ${group} has ${counted(members.length, 'member')} on the source. Stop them` };
    const { offsets, arePending } = await readGroupOffsets(source, group).catch(onSource);
    if (arePending)
      return { obstacle: `An open transaction on the source has offsets of group ${group}. Let it end or time out` };
    if (offsets.length === 0 && state === 'none') throw new Error(`The source has no offsets of group ${group}`);
    const committed = new Set(offsets.map(nameOf));
    const firstSeen = (await readGroupOffsets(target, group)).offsets.filter((each) => !committed.has(nameOf(each)));
    const all = [...offsets, ...firstSeen.map((each) => ({ ...each, isFirstSeen: true }))];
    const mirrors = await mirrorsOf(target, all);
    await expectSources(source, mirrors);
    const others = [...new Set(all.map(({ topic }) => topic))].filter((topic) => !mirrors.has(topic));
    if (others.length > 0 && !options.ignoresOtherTopics)
      throw new Error(
        `Group ${group} also has offsets in topics that are not mirrored: ${others.join(', ')}. Mirror them too, or add --ignore-other-topics`,
      );
    const value = await withinCopies(
      target,
      all.filter(({ topic }) => mirrors.has(topic)),
      mirrors,
    );
    const ahead = value.find(({ topic, wanted }) => wanted !== undefined && !mirrors.get(topic)!.promotedOffsets);
    if (ahead === undefined) return { value };
    const [end] = await requireOffsets(source, [ahead], 'latest').catch(onSource);
    if (ahead.wanted! > end!)
      throw new Error(
        `Group ${group} is at offset ${ahead.wanted} of ${nameOf(ahead)}, which ends at ${end}. Reset the group on the source`,
      );
    return {
      obstacle: `Group ${group} is at offset ${ahead.wanted} of ${nameOf(ahead)}, and the copy at ${ahead.offset}. Keep the mirror running`,
    };
  }
  const changing = `Group ${group} still commits offsets on the source. Stop its consumers`;
  return finish(target, group, await awaitReady(target, options, look, changing));
}

/** For a source that is gone: the group gets the offsets that a mirror has last seen. */
export async function forceGroup(target: KafkaClient, group: string): Promise<readonly PromotedOffset[] | undefined> {
  const state = await readGroupState(target, group);
  if (state === 'promoted') return undefined;
  if (state === 'none') throw new Error(`No mirror has seen group ${group}. flotilla mirror status lists the groups`);
  const { offsets } = await readGroupOffsets(target, group);
  return finish(target, group, await withinCopies(target, offsets, await mirrorsOf(target, offsets)));
}

/** In between, a running mirror cannot replace these offsets with older ones. */
async function finish(
  target: KafkaClient,
  group: string,
  offsets: readonly PromotedOffset[],
): Promise<readonly PromotedOffset[]> {
  await setGroupState(target, group, 'promoting');
  await storeGroupOffsets(target, group, 'promoting', offsets);
  await setGroupState(target, group, 'promoted');
  return offsets;
}

async function mirrorsOf(target: KafkaClient, offsets: readonly GroupOffset[]): Promise<Map<string, MirrorConfigs>> {
  const mirrors = new Map<string, MirrorConfigs>();
  if (offsets.length === 0) return mirrors;
  const { topics } = await target.metadata([...new Set(offsets.map(({ topic }) => topic))]);
  for (const { name } of topics.filter(({ partitions }) => partitions.length > 0)) {
    const mirror = await readMirror(target, name!);
    if (mirror !== undefined) mirrors.set(name!, mirror);
  }
  return mirrors;
}

/** The offsets of another topic with the same name would mean nothing here. */
async function expectSources(source: KafkaClient, mirrors: ReadonlyMap<string, MirrorConfigs>): Promise<void> {
  if (mirrors.size === 0) return;
  const { topics } = await source.metadata([...mirrors.keys()]).catch(onSource);
  const other = topics.find(
    ({ name, topicId, partitions }) => partitions.length > 0 && topicId !== mirrors.get(name!)!.topicId,
  );
  if (other !== undefined)
    throw new Error(`The source's topic ${other.name} is not the one that was copied. Check --from`);
}

/** Beyond the copy, the same offsets have other records or none, which the group would skip. */
async function withinCopies(
  target: KafkaClient,
  offsets: readonly PromotedOffset[],
  mirrors: ReadonlyMap<string, MirrorConfigs>,
): Promise<PromotedOffset[]> {
  const ends = offsets.length === 0 ? [] : await requireOffsets(target, offsets, 'latest');
  return offsets.map((each, at) => {
    const promoted = mirrors.get(each.topic)?.promotedOffsets;
    const end = promoted ? (promoted[each.partition] ?? 0) : ends[at]!;
    return each.offset > end ? { ...each, offset: end, wanted: each.offset } : each;
  });
}
