import {
  MIRROR_SILENT_MS,
  type MirroredGroup,
  type MirroredTopic,
  type MirrorProblem,
} from '../../admin-api/mirror.ts';
import { counted, duration } from '../format.ts';
import type { ClusterSnapshot } from '../watch/cluster-watch.ts';
import type { MirrorGap } from '../watch/poll-mirror.ts';
import { byUrgency, type Problem } from '../watch/problem.ts';

type Condition =
  'following' | 'copying' | 'unknown' | 'silent' | 'held-up' | 'stopped' | 'rejected' | 'promoted' | 'late';

export interface MirrorRow extends Pick<MirroredTopic, 'state' | 'source' | 'lag' | 'lagMs' | 'total'> {
  readonly name: string;
  readonly condition: Condition;
  /** Whether this cluster has the topic, and the user may see it. */
  readonly hasPage: boolean;
}

export interface MirrorGroupRow extends MirroredGroup {
  readonly hasPage: boolean;
}

interface MirrorData {
  readonly gap?: MirrorGap;
  readonly topics: readonly MirrorRow[];
  readonly groups: readonly MirrorGroupRow[];
  readonly problems: readonly Problem[];
}

/** A steady copy is a second or two behind. The first copy of a young topic is behind in records only. */
const FAR_BEHIND = { ms: 10_000, records: 100_000 };

export function mirrorView({ look, history }: Pick<ClusterSnapshot, 'look' | 'history'>): MirrorData {
  if (typeof look.mirror === 'string') return { gap: look.mirror, topics: [], groups: [], problems: [] };
  const { topics, groups } = look.mirror;
  return {
    topics: topics.map((each) => {
      const { topic: name, state, source, lag, lagMs, total } = each;
      return { name, state, source, lag, lagMs, total, condition: conditionOf(each), hasPage: look.topics.has(name) };
    }),
    groups: groups.map((each) => ({ ...each, hasPage: history.groups.has(each.group) })),
    problems: [...silence(topics), ...topics.flatMap(topicProblems), ...groups.flatMap(groupProblems)].sort(byUrgency),
  };
}

/** A move is over once everything is promoted, and no mirror watches for late records. */
export function isMirroring({ look: { mirror }, held }: ClusterSnapshot): boolean {
  if (held.topics.size + held.groups.size > 0) return true;
  if (typeof mirror === 'string') return false;
  return (
    mirror.topics.some(({ state, lag }) => state !== 'promoted' || lag !== null) ||
    mirror.groups.some(({ state }) => state !== 'promoted')
  );
}

function conditionOf({ state, lag, lagMs, silentMs, problem }: MirroredTopic): Condition {
  if (state === 'rejected') return state;
  if (state === 'promoted') return lag ? 'late' : state;
  if (problem !== null) return problem.isFinal ? 'stopped' : 'held-up';
  if (silentMs > MIRROR_SILENT_MS) return 'silent';
  if (lag === null || lagMs === null) return 'unknown';
  return lagMs > FAR_BEHIND.ms || lag > FAR_BEHIND.records ? 'copying' : 'following';
}

function silence(topics: readonly MirroredTopic[]): Problem[] {
  const silent = topics.filter((each) => conditionOf(each) === 'silent');
  if (silent.length === 0) return [];
  return [
    {
      key: 'silent',
      level: 'act',
      title: `No mirror copies ${counted(silent.length, 'topic')}`,
      cause: `None has reported for ${duration(Math.min(...silent.map(({ silentMs }) => silentMs)))}`,
      consequence: "New records and the groups' new offsets stay on the source",
      remedy: 'Start `flotilla mirror run` again. If the source is gone, promote with `--force`',
      buttons: [],
    },
  ];
}

function topicProblems({ topic, state, lag, problem }: MirroredTopic): Problem[] {
  if (problem !== null)
    return [reported(`topic \`${topic}\``, problem, 'The topic does not get all that the source has')];
  if (state !== 'promoted' || !lag) return [];
  return [
    {
      key: `late ${topic}`,
      level: 'act',
      title: `The source of \`${topic}\` has up to ${counted(lag, 'late record')}`,
      cause: 'A producer still writes to the source, or the promotion was forced',
      consequence: 'Consumers here do not get them',
      remedy: 'Move that producer, and copy them with this command',
      buttons: [],
      command: ['mirror', 'copy-late', { operand: topic }],
    },
  ];
}

function groupProblems({ group, problem }: MirroredGroup): Problem[] {
  const consequence = 'The group would not go on here where it stops on the source';
  return problem === null ? [] : [reported(`group \`${group}\``, problem, consequence)];
}

function reported(subject: string, { cause, remedy, isFinal }: MirrorProblem, consequence: string): Problem {
  const title = `The mirror ${isFinal ? 'has stopped' : 'is held up'} for ${subject}`;
  return { key: subject, level: isFinal ? 'act' : 'watch', title, cause, consequence, remedy, buttons: [] };
}
