/** Reports consumer groups that stand still. */
import { type Advice, advise, type Finding } from '../../../admin-api/finding.ts';
import { aboutPartitions, named } from '../../../broker/findings/named.ts';
import { shortened } from '../../../broker/security/shortened.ts';
import { ageText } from '../../../std/age-text.ts';
import { flotillaCommand } from '../../../std/command-text.ts';
import { counted } from '../../../std/counted.ts';
import type { ProgressWatch, StandingGroup } from './progress-watch.ts';

const GROUPS_MAX = 10;
const CONSEQUENCE = 'The later records of these partitions wait too, and retention may delete them unread';

export function* progressFindings({
  stuck,
  uncommitted,
}: Pick<ProgressWatch, 'stuck' | 'uncommitted'>): Generator<Finding> {
  yield* stuck.slice(0, GROUPS_MAX).map(stuckGroup);
  const others = stuck.slice(GROUPS_MAX);
  if (others.length > 0) {
    yield {
      code: 'group-stuck',
      severity: 'warning',
      problem: `${counted(others.length, 'more consumer group')} cannot get past a record: ${namesOf(others)}`,
      cause: 'They have members, but do not commit. They may all need a service that is down',
      consequence: CONSEQUENCE,
      ...advise(
        "Look for the cause in the applications' logs. To list the groups with their lag",
        'flotilla groups list',
      ),
    };
  }
  if (uncommitted[0] === undefined) return;
  const { groupId, partitions } = uncommitted[0];
  yield {
    code: 'group-without-offsets',
    severity: 'notice',
    problem: `Consumer groups have no committed offset in partitions with records: ${namesOf(uncommitted)}`,
    cause: `Group ${shortened(groupId)} has none in ${named(partitions.map(nameOf))}. Its consumers fail on the first record, have started at the end and got no record yet, or never commit`,
    consequence: 'Their lag there is unknown. After a restart, auto.offset.reset decides where they begin',
    ...advise("Check the application's log. To see its members", describing(groupId)),
  };
}

function stuckGroup(group: StandingGroup): Finding {
  const { groupId, partitions } = group;
  const first = partitions[0]!;
  return {
    code: 'group-stuck',
    severity: 'warning',
    group: groupId,
    ...aboutPartitions(`Consumer group ${shortened(groupId)} is stuck`, partitions.map(nameOf)),
    cause: `It has members, but the record at offset ${first.progress.next} of ${nameOf(first)} has waited for a commit for ${ageText(first.progress.waitedMs)}. The consumer fails, hangs, is paused, or commits rarely. kafkajs commits only after each batch, unless it has autoCommitInterval`,
    consequence: CONSEQUENCE,
    ...adviseUnblocking(group),
  };
}

/** If several partitions stand still, or the consumer's position is unknown, no record can be blamed. */
function adviseUnblocking({ groupId, partitions }: StandingGroup): Advice {
  const { topic, partition, progress } = partitions[0]!;
  const text = "Look for the cause in the application's log";
  if (partitions.length > 1 || !progress.hasCommit) return advise(`${text}. To see its offsets`, describing(groupId));
  const { next } = progress;
  const view = flotillaCommand('consume', { operand: topic }, '--partition', partition, '--from', next, '--limit', 1);
  return advise(
    `${text}. ${view} shows the record. If the log blames it, this dry run skips it`,
    flotillaCommand(
      'groups',
      'reset',
      { operand: groupId },
      '--topic',
      topic,
      '--partition',
      partition,
      '--to-offset',
      next + 1,
    ),
  );
}

function describing(groupId: string): string {
  return flotillaCommand('groups', 'describe', { operand: groupId });
}

function nameOf({ topic, partition }: StandingGroup['partitions'][number]): string {
  return `${topic}-${partition}`;
}

function namesOf(groups: readonly StandingGroup[]): string {
  return named(groups.map(({ groupId }) => shortened(groupId)));
}
