import { scheduledIn } from '../../client/admin/share-offsets.ts';
import { sum } from '../sum.ts';
import { LOSS_WARNING_MS } from '../watch/group-problems.ts';
import { behindOf, type GroupTrack, inTopic, type Outlook } from '../watch/group-track.ts';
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
  const rows = [...groups.values()]
    .filter((track) => topic === undefined || inTopic([...track.positions, ...track.uncommitted], topic).length > 0)
    .map((track) => groupRow(track, topic));
  // Ignore the lag of groups that keep up, or they would swap places with every poll.
  const lateness = ({ outlook, behindMs = 0 }: GroupRow): number => (outlook.kind === 'keeps-up' ? 0 : behindMs);
  const urgency = ({ level, outlook }: GroupRow): number =>
    level === 'act' ? 2 : Number(level === 'watch' || outlook.kind === 'retrying');
  return rows.sort((a, b) => urgency(b) - urgency(a) || lateness(b) - lateness(a) || (a.name < b.name ? -1 : 1));
}

export function groupRow(track: GroupTrack, topic?: string) {
  const positions = inTopic(track.positions, topic);
  const uncommitted = inTopic(track.uncommitted, topic);
  const { name, members, isRunning, shares } = track.group;
  const topics = new Set([...positions, ...uncommitted].map((each) => each.topic));
  const outlook = track.outlook(topic);
  return {
    name,
    isShareGroup: track.isShareGroup,
    members: isRunning && members === 0 ? undefined : members,
    behindMs: outlook.kind === 'uncommitted' ? undefined : behindOf(positions),
    lag: sum([...positions, ...uncommitted], ({ lag }) => lag),
    scheduled: scheduledIn(shares?.filter((each) => topics.has(each.topic)) ?? []),
    topics: [...topics],
    spark: track.behind.spark(),
    outlook,
    level: levelOf(outlook, track),
  };
}

function levelOf(outlook: Outlook, { waitingJobs }: GroupTrack): Problem['level'] {
  if (outlook.kind === 'stuck' || outlook.kind === 'dying' || outlook.kind === 'failing') return 'act';
  if (outlook.kind === 'uncommitted') return outlook.level ?? 'fine';
  if (outlook.kind === 'paused') return waitingJobs > 0 ? 'watch' : 'fine';
  if (outlook.kind === 'limited') return outlook.isGrowing ? 'watch' : 'fine';
  const losesSoon = outlook.kind === 'no-members' && (outlook.losesInMs ?? LOSS_WARNING_MS) < LOSS_WARNING_MS;
  return losesSoon || ['falls-behind', 'no-coordinator', 'no-leader'].includes(outlook.kind) ? 'watch' : 'fine';
}
