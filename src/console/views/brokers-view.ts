import { PLACEMENT } from '../../admin-api/placement.ts';
import { hostsAmong } from '../../client/admin/broker-hosts.ts';
import { runCommand } from '../../client/admin/run-command.ts';
import { DISK_WARNING_MS } from '../watch/broker-problems.ts';
import type { BrokerTrack } from '../watch/broker-track.ts';
import type { ClusterSnapshot } from '../watch/cluster-watch.ts';
import type { Partition } from '../watch/poll.ts';
import type { ViewContext } from './view.ts';

export type BrokerRow = ReturnType<typeof brokerRows>[number];

export async function brokersView(context: ViewContext) {
  const { query, client, watch, look, history } = context;
  const brokers = brokerRows(context);
  const percentUsed = ({ disk }: BrokerRow): number =>
    disk ? Math.round((100 * disk.usedBytes) / disk.totalBytes) : -1;
  const chosen =
    brokers.find(({ id }) => `${id}` === query.id) ?? brokers.toSorted((a, b) => percentUsed(b) - percentUsed(a))[0];
  const track = chosen && history.brokers.get(chosen.id);
  const hasController = !watch.outage && look.brokers.some(({ id, status }) => id === look.controller && status);
  const placement = hasController ? await runCommand(client, PLACEMENT.status, {}).catch(() => undefined) : undefined;
  return {
    atMs: look.atMs,
    isFlotilla: look.isFlotilla,
    brokers,
    /** Undefined if draining is not available to this user or on this cluster. */
    draining: placement?.brokers.filter(({ state }) => state === 'leaving').map(({ broker }) => broker),
    chosen: chosen &&
      track && {
        ...chosen,
        used: track.usedBytes.curve(context.storage.atMs),
        largest: [...(track.disk?.bytesByTopic ?? [])]
          .filter(([name]) => look.topics.has(name))
          .sort((a, b) => b[1] - a[1])
          .slice(0, 5),
      },
  };
}

export function brokerRows({ look, history, storage }: ClusterSnapshot) {
  const quorumOf = (count: number): number => (look.isFlotilla ? Math.floor(count / 2) + 1 : 1);
  const needed = ({ topic, replicas }: Partition): number =>
    Math.max(quorumOf(replicas.length), storage.inSyncMin.get(topic) ?? 1);
  const up = new Set(look.brokers.filter(({ state }) => state === 'up').map(({ id }) => id));
  const hosts = hostsAmong(look.brokers.flatMap(({ status }) => status?.brokers ?? []));
  const hostCount = (ids: readonly number[]): number => new Set(ids.map((id) => hosts.get(id) ?? id)).size;
  const byHost = look.brokers.toSorted((some, other) =>
    (hosts.get(some.id) ?? '').localeCompare(hosts.get(other.id) ?? '', 'en', { numeric: true }),
  );
  return byHost.map(({ id, state, address, rack, status, findings }) => {
    const track = history.brokers.get(id);
    const held = look.partitions.filter(({ replicas }) => replicas.includes(id));
    const isShort = findings?.some(({ code }) => code.startsWith('disk-') && code.endsWith('full')) ?? false;
    return {
      id,
      state,
      address,
      host: hosts.get(id),
      rack,
      version: status?.version,
      startedAtMs: status?.load?.startedAtMs,
      copies: held.length,
      leads: held.filter(({ leader }) => leader === id).length,
      /** Any broker may hold the one metadata vote of its host. */
      leavesTooFew: hostCount([...up]) - 1 < quorumOf(hostCount(look.brokers.map((each) => each.id))),
      /** Partitions that would reject writes without this broker. */
      dependent: held.filter(
        (each) => each.inSync.filter((other) => other !== id && up.has(other)).length < needed(each),
      ).length,
      /** Partitions that already have a replica on every other live host. */
      immovable: held.filter(({ replicas }) => {
        const staying = replicas.filter((other) => other !== id);
        return [...up].every((other) => other === id || hostCount([...staying, other]) === hostCount(staying));
      }).length,
      cpuShare: track?.cpuShare,
      flushMs: track?.flushMs,
      disk: track && diskOf(track, isShort),
    };
  });
}

function diskOf({ disk, limitBytes = 0, growth, fullInMs }: BrokerTrack, isShort: boolean) {
  if (disk === undefined) return undefined;
  const { totalBytes, freeBytes } = disk;
  const isAlarming = isShort || (fullInMs ?? DISK_WARNING_MS) < DISK_WARNING_MS;
  return { totalBytes, freeBytes, usedBytes: totalBytes - freeBytes, limitBytes, growth, fullInMs, isAlarming };
}
