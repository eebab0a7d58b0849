import { describeGroup } from '../../client/admin/groups.ts';
import { type GroupFailure, shareReport } from '../../client/admin/share-offsets.ts';
import { shareSettings } from '../../client/admin/share-settings.ts';
import type { KafkaClient } from '../../client/kafka-client.ts';
import { byName, nameOf, type TopicPartition } from '../../client/topic-partition.ts';
import type { Position } from '../watch/group-track.ts';
import { groupRow } from './groups-view.ts';
import type { ViewContext } from './view.ts';

/** A partition without a committed offset has at most the `next` and the `lag` from its start. */
type Row = TopicPartition & Partial<Position> & { readonly member?: string; readonly host?: string };

export async function groupView({ query: { name = '' }, client, watch, look, history, problems }: ViewContext) {
  const track = history.groups.get(name);
  if (track === undefined) throw new Error(`There is no group “${name}”, or you lack permission`);
  const described =
    track.group.isRunning && track.isCurrent && !watch.outage
      ? await describeGroup(client, name).catch(() => undefined)
      : undefined;
  const rows = new Map<string, Row>([...track.positions, ...track.uncommitted].map((each) => [nameOf(each), each]));
  for (const { clientId, clientHost, partitions } of described?.members ?? []) {
    for (const each of partitions) {
      rows.set(nameOf(each), {
        ...each,
        ...rows.get(nameOf(each)),
        member: clientId,
        host: clientHost.replace(/^\//, ''),
      });
    }
  }
  const settings =
    track.isShareGroup && !watch.outage ? await shareSettings(client, name).catch(() => undefined) : undefined;
  const hasFailed = track.group.shares?.some(
    ({ counts }) => counts && counts.retried + counts.archiving + counts.dead > 0,
  );
  const failures = hasFailed && track.isCurrent && !watch.outage ? await failuresOf(client, name) : [];
  return {
    ...groupRow(track),
    share: track.isShareGroup
      ? { positions: track.group.shares ?? [], members: described?.members ?? [], settings, failures }
      : undefined,
    atMs: look.atMs,
    offsets: track.group.offsets,
    coordinator: track.group.coordinator,
    problems: problems.filter(({ group }) => group === name),
    behind: track.behind.curve(look.atMs),
    written: track.written.curve(look.atMs),
    read: track.read.curve(look.atMs).values,
    writtenRate: history.rateOf(track.written),
    readRate: history.rateOf(track.read),
    partitions: [...rows.values()].sort(byName),
  };
}

/** The coordinator waits for the partitions' leaders, and a frozen one must not hold up the shared connection. */
async function failuresOf(client: KafkaClient, group: string): Promise<GroupFailure[]> {
  const own = client.fork();
  const report = await shareReport(own, group).catch(() => undefined);
  own.close();
  return report?.failures ?? [];
}
