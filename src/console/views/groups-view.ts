import { scheduledIn } from '../../client/admin/share-offsets.ts';
import { sum } from '../sum.ts';
import { LOSS_WARNING_MS } from '../watch/group-problems.ts';
import { behindOf, type GroupTrack, type Outlook } from '../watch/group-track.ts';
import type { History } from '../watch/history.ts';
import type { Problem } from '../watch/problem.ts';
import type { ViewContext } from './view.ts';

export type GroupRow = ReturnType<typeof groupRow>;

export function groupsView({ history, look }: ViewContext) {
  const [someTopic = 'first.topic'] = look.topics.keys();
  return { groups: groupRows(history), someTopic };
}

/** Worst first. With `topic`, only its consumer groups and their lag in that topic. */
export function groupRows({ groups }: History, topic?: string): GroupRow[] {
  const rows = [...groups.values()].flatMap((track) => {
    const positions = topic === undefined ? track.positions : track.positions.filter((each) => each.topic === topic);
    return topic !== undefined && positions.length === 0 ? [] : [groupRow(track, positions)];
  });
  // Ignore the lag of groups that keep up, or they would swap places with every poll.
  const lateness = ({ outlook, behindMs = 0 }: GroupRow): number => (outlook.kind === 'keeps-up' ? 0 : behindMs);
  const isUrgent = ({ level }: GroupRow): number => Number(level === 'act');
  return rows.sort((a, b) => isUrgent(b) - isUrgent(a) || lateness(b) - lateness(a) || (a.name < b.name ? -1 : 1));
}

export function groupRow(track: GroupTrack, positions = track.positions) {
  const { name, members, isRunning, shares } = track.group;
  const topics = new Set(positions.map(({ topic }) => topic));
  const outlook = track.outlook(positions);
  return {
    name,
    isShareGroup: track.isShareGroup,
    members: isRunning && members === 0 ? undefined : members,
    behindMs: behindOf(positions),
    lag: sum(positions, ({ lag }) => lag),
    scheduled: scheduledIn(shares?.filter(({ topic }) => topics.has(topic)) ?? []),
    topics: [...topics],
    spark: track.behind.spark(),
    outlook,
    level: levelOf(outlook),
  };
}

function levelOf(outlook: Outlook): Problem['level'] {
  if (outlook.kind === 'stuck' || outlook.kind === 'dying') return 'act';
  if (outlook.kind === 'limited') return outlook.isGrowing ? 'watch' : 'fine';
  const losesSoon = outlook.kind === 'no-members' && (outlook.losesInMs ?? LOSS_WARNING_MS) < LOSS_WARNING_MS;
  return losesSoon || ['falls-behind', 'no-coordinator', 'no-leader'].includes(outlook.kind) ? 'watch' : 'fine';
}
