import { advise, type Finding } from '../../admin-api/finding.ts';
import { MIRROR_SILENT_MS, type MirroredTopic, type MirrorStatus } from '../../admin-api/mirror.ts';
import { shortened } from '../../broker/security/shortened.ts';
import { ageText } from '../../std/age-text.ts';
import { flotillaCommand } from '../../std/command-text.ts';
import { counted } from '../../std/counted.ts';

const BEHIND_MS = 60_000;
const NAMED_MAX = 5;
const STATUS = flotillaCommand('mirror', 'status');

export function* mirrorFindings({ topics, groups }: MirrorStatus): Generator<Finding> {
  const following = topics.filter(({ state }) => state === 'following');
  const silent = following.filter(({ silentMs }) => silentMs > MIRROR_SILENT_MS);
  if (silent.length > 0)
    yield {
      code: 'mirror-silent',
      severity: 'warning',
      problem: `No mirror copies ${named(silent)}`,
      cause: `None has reported for ${ageText(Math.min(...silent.map(({ silentMs }) => silentMs)))}`,
      consequence: "New records stay on the source, and are lost here once the source's retention has deleted them",
      remedy: 'Start flotilla mirror run again. If the source is gone, run flotilla mirror promote TOPIC --force',
    };
  const behind = following.filter(({ lagMs, problem }) => problem === null && (lagMs ?? 0) > BEHIND_MS);
  if (behind.length > 0) yield behindFinding(behind);
  const troubled = topics.filter(({ problem }) => problem !== null);
  for (const { topic, problem } of troubled.slice(0, NAMED_MAX))
    yield {
      code: 'mirror-stopped',
      severity: problem!.isFinal ? 'critical' : 'warning',
      problem: `The mirror ${problem!.isFinal ? 'has stopped' : 'is held up'} for topic ${topic}${troubled.length > NAMED_MAX ? `, one of ${troubled.length}` : ''}`,
      cause: problem!.cause,
      consequence: 'The topic does not get all that the source has',
      remedy: problem!.remedy,
    };
  for (const { topic, lag } of topics.filter(({ state, lag }) => state === 'promoted' && lag))
    yield {
      code: 'mirror-late-records',
      severity: 'critical',
      problem: `The source of topic ${topic} has up to ${counted(lag!, 'record')} from after its promotion`,
      cause: 'A producer still writes to the source, or the promotion was forced',
      consequence: 'Consumers here do not get them',
      ...advise('Move that producer, and copy them', flotillaCommand('mirror', 'copy-late', { operand: topic })),
    };
  for (const { group, problem } of groups.filter(({ problem }) => problem !== null).slice(0, NAMED_MAX))
    yield {
      code: 'mirror-group-stopped',
      severity: 'warning',
      problem: `The mirror does not copy the offsets of group ${shortened(group)}`,
      cause: problem!.cause,
      consequence: 'The group would not go on here where it stops on the source',
      remedy: problem!.remedy,
      group,
    };
}

function behindFinding(behind: readonly MirroredTopic[]): Finding {
  const lag = behind.reduce((sum, each) => sum + each.lag!, 0);
  const total = behind.reduce((sum, each) => sum + each.total, 0);
  const age = ageText(Math.max(...behind.map(({ lagMs }) => lagMs!)));
  return {
    code: 'mirror-behind',
    severity: 'notice',
    activity: 'copying',
    problem: `The mirror is ${age} behind in ${named(behind)}`,
    cause: `It has ${total - lag} of ${counted(total, 'record')}`,
    consequence: 'A promotion waits for the rest',
    ...advise('Let it run. To see each topic', STATUS),
  };
}

function named(topics: readonly MirroredTopic[]): string {
  const names = topics.slice(0, NAMED_MAX).map(({ topic }) => topic);
  return `${counted(topics.length, 'topic')}: ${names.join(', ')}${topics.length > NAMED_MAX ? ', …' : ''}`;
}
