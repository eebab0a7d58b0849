/** Copies the committed offsets of consumer groups to a restored topic. From feature level 18, the brokers do that. */

import pMap from 'p-map';
import type { CopiedGroups, GroupPositions, GroupPositionsPart } from '../../admin-api/restore.ts';
import { RESTORE } from '../../admin-api/restore.ts';
import { commitOffsets, committedOffsets, GroupHasMembersError } from '../../client/admin/group-positions.ts';
import { runCommand } from '../../client/admin/run-command.ts';
import type { KafkaClient } from '../../client/kafka-client.ts';
import { nameOf } from '../../client/topic-partition.ts';

const CALLS_MAX = 8;

/** Reads the offsets from the backup that the topic was restored from. */
export async function readGroups(client: KafkaClient, topic: string): Promise<GroupPositions[]> {
  const groups: GroupPositions[] = [];
  for (let next: number | undefined = 0; next !== undefined;) {
    const part: GroupPositionsPart = await runCommand(client, RESTORE.topicGroups, { topic, next });
    groups.push(...part.groups);
    next = part.next;
  }
  return groups;
}

export async function copyGroups(
  client: KafkaClient,
  topic: string,
  groups: readonly GroupPositions[],
): Promise<CopiedGroups> {
  const running: string[] = [];
  const problems: string[] = [];
  let copied = 0;
  const copy = async (next: GroupPositions): Promise<void> => {
    try {
      if (await copyGroup(client, topic, next)) copied++;
    } catch (error) {
      if (error instanceof GroupHasMembersError) running.push(next.group);
      else problems.push((error as Error).message);
    }
  };
  await pMap(groups, copy, { concurrency: CALLS_MAX });
  return { copied, running: running.sort(), problems };
}

/** Keeps any offset that the group has already committed for the restored topic. False if it has all. */
async function copyGroup(client: KafkaClient, topic: string, { group, offsets }: GroupPositions): Promise<boolean> {
  const committed = new Set((await committedOffsets(client, group)).map(nameOf));
  const missing = offsets.map((offset) => ({ ...offset, topic })).filter((offset) => !committed.has(nameOf(offset)));
  await commitOffsets(client, group, missing);
  return missing.length > 0;
}
