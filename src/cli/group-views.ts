/** The output of `flotilla groups list` and `groups describe`. */
import { type CommittedOffset, committedOffsets } from '../client/group-positions.ts';
import { type DescribedGroup, type GroupMember, type ListedGroup, listGroups } from '../client/groups.ts';
import type { KafkaClient } from '../client/kafka-client.ts';
import { measureLag, type Position } from '../client/measure-lag.ts';
import { unlessRejected } from '../client/request-error.ts';
import { byName, nameOf, type TopicPartition } from '../client/topic-partition.ts';
import { type Column, print, show, style, table } from './terminal.ts';

/** A partition that is assigned, but has no committed offset, has only its name. */
type PartitionRow = TopicPartition & Partial<Position>;

const CALLS_MAX = 32;

const LISTED: readonly Column<ListedGroup & Pick<Position, 'lag'>>[] = [
  { title: 'GROUP', text: ({ group }) => group },
  { title: 'STATE', text: ({ state }) => state },
  { title: 'TYPE', text: ({ type }) => type },
  { title: 'PROTOCOL', text: ({ protocol }) => protocol || '-' },
  { title: 'LAG', align: 'right', text: ({ lag }) => `${lag ?? '-'}` },
];

export const POSITIONS: readonly Column<PartitionRow>[] = [
  { title: 'TOPIC', text: ({ topic }) => topic },
  { title: 'PARTITION', align: 'right', text: ({ partition }) => `${partition}` },
  { title: 'COMMITTED', align: 'right', text: ({ committed }) => `${committed ?? '-'}` },
  { title: 'END', align: 'right', text: ({ end }) => `${end ?? '-'}` },
  { title: 'LAG', align: 'right', text: ({ lag }) => `${lag ?? '-'}` },
];

const MEMBERS: readonly Column<GroupMember>[] = [
  { title: 'MEMBER', text: ({ memberId }) => memberId },
  { title: 'CLIENT', text: ({ clientId }) => clientId },
  { title: 'HOST', text: ({ clientHost }) => clientHost },
];

export async function showGroups(client: KafkaClient, options: { json: boolean }): Promise<void> {
  const groups = await listGroups(client);
  const offsets: CommittedOffset[][] = [];
  const offsetsOf = async ({ group }: ListedGroup): Promise<CommittedOffset[]> =>
    (await committedOffsets(client, group).catch(unlessRejected)) ?? [];
  for (let at = 0; at < groups.length; at += CALLS_MAX)
    offsets.push(...(await Promise.all(groups.slice(at, at + CALLS_MAX).map(offsetsOf))));
  const positions = await measureLag(client, offsets.flat());
  const rows = groups.map((group, at) => ({ ...group, lag: totalLag(positions.splice(0, offsets[at]!.length)) }));
  show(options, rows, LISTED);
}

function totalLag(positions: readonly Position[]): number | null {
  if (positions.length === 0 || positions.some(({ lag }) => lag === null)) return null;
  return positions.reduce((sum, { lag }) => sum + lag!, 0);
}

export async function showGroup(client: KafkaClient, group: DescribedGroup, options: { json: boolean }): Promise<void> {
  const { members } = group;
  const owners = new Map(
    members.flatMap(({ memberId, partitions }) => partitions.map((each) => [nameOf(each), memberId])),
  );
  const measured = await measureLag(client, await committedOffsets(client, group.group));
  const positions = measured.map((each) => ({ ...each, memberId: owners.get(nameOf(each)) ?? null }));
  if (options.json) return print(JSON.stringify({ ...group, positions }));
  const targets = new Map(
    members.flatMap(({ memberId, target = [] }) => target.map((each) => [nameOf(each), memberId])),
  );
  const known = [...members.flatMap(({ partitions, target = [] }) => [...partitions, ...target]), ...positions];
  const rows = [...new Map(known.map((each) => [nameOf(each), each])).values()].sort(byName);
  const owner: Column<PartitionRow> = {
    title: 'MEMBER',
    text(row) {
      const [now, next] = [owners.get(nameOf(row)), targets.get(nameOf(row))];
      return next === undefined || next === now ? (now ?? '-') : `${now ?? '-'} (moving to ${next})`;
    },
  };
  print(`${style('bold', group.group)}  ${group.state}`);
  if (rows.length > 0) print(`\n${table(members.length > 0 ? [...POSITIONS, owner] : POSITIONS, rows)}`);
  if (members.length > 0) print(`\n${table(MEMBERS, members)}`);
}
