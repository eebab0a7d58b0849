/** The output of `flotilla groups list` and `groups describe`. */

import type { GroupLimits } from '../../client/admin/group-limits.ts';
import { type CommittedOffset, committedOffsets } from '../../client/admin/group-positions.ts';
import { type DescribedGroup, type GroupMember, type ListedGroup, listGroups } from '../../client/admin/groups.ts';
import { failingIfPartial } from '../../client/admin/partial-list.ts';
import {
  type GroupFailure,
  holdIn,
  type SharePosition,
  scheduledIn,
  sharePositions,
  shareReport,
} from '../../client/admin/share-offsets.ts';
import { shareSettings } from '../../client/admin/share-settings.ts';
import type { KafkaClient } from '../../client/kafka-client.ts';
import { measureLag, type Position } from '../../client/operations/measure-lag.ts';
import { unlessRejected } from '../../client/request-error.ts';
import { byName, nameOf, type TopicPartition } from '../../client/topic-partition.ts';
import type { ShareHold } from '../../kafka-protocol/messages/share-group-offsets.ts';
import { flotillaCommand } from '../../std/command-text.ts';
import { counted } from '../../std/counted.ts';
import { type Column, hint, print, show, style, table } from '../terminal.ts';
import { localTime } from './record-line.ts';

/** A partition that is assigned, but has no committed offset, has only its name. */
type PartitionRow = TopicPartition & Partial<Position>;

/** Only share groups have the optional fields. */
type GroupRow = ListedGroup & Pick<Position, 'lag'> & { scheduled?: number | null; isPaused?: boolean };

const CALLS_MAX = 32;

const LISTED: readonly Column<GroupRow>[] = [
  { title: 'GROUP', text: ({ group }) => group },
  { title: 'STATE', text: ({ state, isPaused }) => (isPaused ? 'Paused' : state) },
  { title: 'TYPE', text: ({ type }) => type },
  { title: 'PROTOCOL', text: ({ protocol }) => protocol || '-' },
  { title: 'LAG', align: 'right', text: ({ lag }) => `${lag ?? '-'}` },
];

const SCHEDULED: Column<Partial<Pick<SharePosition, 'scheduled'>>> = {
  title: 'SCHEDULED',
  align: 'right',
  text: ({ scheduled }) => `${scheduled ?? '-'}`,
};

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

const COUNTS = ['waiting', 'running', 'delayed', 'archiving', 'accepted', 'retried', 'dead', 'deleted'] as const;
/** These have a column only if there are such records. */
const RARE_COUNTS: readonly string[] = ['archiving', 'deleted'];

const FAILURES: readonly Column<GroupFailure>[] = [
  { title: 'LAST FAILURE', text: ({ timeMs }) => localTime(timeMs).slice(0, -'.000'.length) },
  { title: 'RECORD', text: (row) => `${nameOf(row)}@${row.offset}` },
  { title: 'ATTEMPTS', align: 'right', text: ({ attempts }) => `${attempts}` },
  { title: 'DEAD', align: 'right', text: ({ dead }) => `${dead}` },
  { title: 'REASON', text: ({ reason }) => reason || '(none given)' },
];

const CONFIGS: readonly Column<[string, string | null]>[] = [
  { title: 'CONFIG', text: ([name]) => name },
  { title: 'VALUE', text: ([, value]) => value || '-' },
];

export function showGroups(client: KafkaClient, options: { json: boolean }): Promise<void> {
  return failingIfPartial(async (onPartial) => showListed(client, await listGroups(client, onPartial), options));
}

async function showListed(
  client: KafkaClient,
  groups: readonly ListedGroup[],
  options: { json: boolean },
): Promise<void> {
  const offsets: CommittedOffset[][] = [];
  const shares = new Map<string, SharePosition[] | undefined>();
  const paused = new Set<string>();
  const offsetsOf = async ({ group, type }: ListedGroup): Promise<CommittedOffset[]> => {
    if (type !== 'share') return (await committedOffsets(client, group).catch(unlessRejected)) ?? [];
    const all = await sharePositions(client, group).catch(unlessRejected);
    if (holdIn(all ?? []) === 'pause') paused.add(group);
    shares.set(
      group,
      all?.filter(({ start, isOffline }) => start !== null || isOffline),
    );
    return [];
  };
  for (let at = 0; at < groups.length; at += CALLS_MAX)
    offsets.push(...(await Promise.all(groups.slice(at, at + CALLS_MAX).map(offsetsOf))));
  const positions = await measureLag(client, offsets.flat());
  const rows = groups.map((group, at): GroupRow => {
    const share = shares.get(group.group);
    const lag = totalLag(share ?? positions.splice(0, offsets[at]!.length));
    if (share === undefined) return { ...group, lag };
    return { ...group, lag, scheduled: lag === null ? null : scheduledIn(share), isPaused: paused.has(group.group) };
  });
  show<GroupRow>(options, rows, rows.some(({ scheduled }) => scheduled) ? [...LISTED, SCHEDULED] : LISTED);
}

function totalLag(positions: readonly Pick<Position, 'lag'>[]): number | null {
  if (positions.length === 0 || positions.some(({ lag }) => lag === null)) return null;
  return positions.reduce((sum, { lag }) => sum + lag!, 0);
}

export async function showGroup(client: KafkaClient, group: DescribedGroup, options: { json: boolean }): Promise<void> {
  if (group.type === 'share') return showShareGroup(client, group, options);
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
      const now = owners.get(nameOf(row));
      const next = targets.get(nameOf(row));
      return next === undefined || next === now ? (now ?? '-') : `${now ?? '-'} (moving to ${next})`;
    },
  };
  print(`${style('bold', group.group)}  ${group.state}`);
  if (rows.length > 0) print(`\n${table(members.length > 0 ? [...POSITIONS, owner] : POSITIONS, rows)}`);
  if (members.length > 0) print(`\n${table(MEMBERS, members)}`);
}

async function showShareGroup(client: KafkaClient, group: DescribedGroup, options: { json: boolean }): Promise<void> {
  const { positions, failures } = await shareReport(client, group.group);
  const settings = await shareSettings(client, group.group).catch(unlessRejected);
  const hold = holdIn(positions);
  const isPaused = settings?.isPaused ?? hold === 'pause';
  if (options.json) return print(JSON.stringify({ ...group, ...settings, isPaused, positions, failures }));
  print(`${style('bold', group.group)}  ${isPaused ? 'Paused' : group.state}  share group`);
  if (isPaused) print(`No job starts. To resume it: ${flotillaCommand('groups', 'resume', { operand: group.group })}`);
  if (settings?.limits) printLimits(settings.limits, hold);
  if (positions.length > 0) print(`\n${shareTable(positions)}`);
  if (positions.some(({ counts }) => counts?.delayed)) hint('DELAYED counts the failed jobs that are in backoff');
  if (failures.length > 0) print(`\n${table(FAILURES, failures)}`);
  if (group.members.length > 0) print(`\n${table(MEMBERS, group.members)}`);
  if (settings === undefined) return;
  print(`\n${table(CONFIGS, Object.entries(settings.configs))}`);
  if (!positions.some(({ openDead }) => openDead)) return;
  if (settings.deadLetterTopic === null)
    return print('\nThe group has no dead-letter topic, so it skips dead records.');
  print(`\nTo see the dead jobs: ${flotillaCommand('jobs', 'list', { operand: group.group }, '--state', 'dead')}`);
}

function printLimits({ rateLimit, concurrency }: GroupLimits, hold: ShareHold | undefined): void {
  const note = (limit: ShareHold): string => (hold === limit ? ', which makes jobs wait' : '');
  if (rateLimit !== null) print(`Rate limit: ${counted(rateLimit.max, 'job')} in ${rateLimit.perMs} ms${note('rate')}`);
  if (concurrency !== null) print(`Concurrency: ${counted(concurrency, 'job')} at once${note('concurrency')}`);
}

export function shareTable(positions: readonly SharePosition[]): string {
  const figure = (name: string, of: (row: SharePosition) => unknown): Column<SharePosition> => {
    return { title: name.toUpperCase(), align: 'right', text: (row) => `${of(row) ?? '-'}` };
  };
  const shown = COUNTS.filter((name) =>
    positions.some(({ counts }) => counts !== null && (counts[name] > 0 || !RARE_COUNTS.includes(name))),
  );
  const columns: Column<SharePosition>[] = [
    { title: 'TOPIC', text: ({ topic }) => topic },
    figure('partition', ({ partition }) => partition),
    figure('start', ({ start, isOffline }) => (isOffline ? 'offline' : start)),
    figure('lag', ({ lag }) => lag),
    ...shown.map((name) => figure(name, ({ counts }) => counts?.[name])),
    ...(scheduledIn(positions) > 0 ? [SCHEDULED] : []),
  ];
  return table(columns, positions);
}
