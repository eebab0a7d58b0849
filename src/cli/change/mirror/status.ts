import {
  MIRROR,
  MIRROR_SILENT_MS,
  type MirroredGroup,
  type MirroredTopic,
  type MirrorStatus,
} from '../../../admin-api/mirror.ts';
import { runCommand } from '../../../client/admin/run-command.ts';
import type { KafkaClient } from '../../../client/kafka-client.ts';
import { expectMirrors } from '../../../client/mirror/clusters.ts';
import { ageText } from '../../../std/age-text.ts';
import { flotillaCommand } from '../../../std/command-text.ts';
import { counted } from '../../../std/counted.ts';
import { type Column, print, printProblem, table } from '../../terminal.ts';

const TOPIC_COLUMNS: readonly Column<MirroredTopic>[] = [
  { title: 'TOPIC', text: ({ topic }) => topic },
  { title: 'STATE', text: ({ state, problem }) => (problem?.isFinal && state === 'following' ? 'stopped' : state) },
  { title: 'LAG', align: 'right', text: ({ lag, state }) => `${lag ?? (state === 'following' ? 'unknown' : '-')}` },
  { title: 'BEHIND', align: 'right', text: ({ lagMs }) => (lagMs === null ? '-' : ageText(lagMs)) },
  { title: 'SOURCE', text: ({ source }) => source || '-' },
];
const GROUP_COLUMNS: readonly Column<MirroredGroup>[] = [
  { title: 'GROUP', text: ({ group }) => group },
  { title: 'STATE', text: ({ state }) => state },
];

export async function readStatus(target: KafkaClient): Promise<MirrorStatus> {
  await expectMirrors(target);
  return runCommand(target, MIRROR.status, {});
}

export async function showStatus(target: KafkaClient, { json }: { json: boolean }): Promise<void> {
  const status = await readStatus(target);
  const { topics, groups } = status;
  if (json) print(JSON.stringify(status));
  else if (topics.length + groups.length === 0)
    print('Nothing is mirrored into this cluster. To start, see flotilla mirror run --help');
  else print([table(TOPIC_COLUMNS, topics), ...(groups.length > 0 ? [table(GROUP_COLUMNS, groups)] : [])].join('\n\n'));
  for (const topic of topics) {
    const trouble = troubleOf(topic);
    if (trouble !== undefined) printProblem(`Topic ${topic.topic}: ${trouble}`);
  }
  for (const { group, problem } of groups)
    if (problem !== null) printProblem(`Group ${group}: ${problem.cause}. ${problem.remedy}`);
}

function troubleOf({ topic, state, lag, silentMs, problem }: MirroredTopic): string | undefined {
  if (problem !== null) return `${problem.cause}. ${problem.remedy}`;
  if (state === 'promoted' && lag)
    return `The source has up to ${counted(lag, 'late record')}. Move their producer, and run ${flotillaCommand('mirror', 'copy-late', { operand: topic })}`;
  const isSilent = state === 'following' && silentMs > MIRROR_SILENT_MS;
  return isSilent ? `No mirror has reported for ${ageText(silentMs)}. Start flotilla mirror run again` : undefined;
}
