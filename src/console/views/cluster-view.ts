import type { Metadata } from '../../client/kafka-client.ts';
import { entryOf } from '../../std/entry-of.ts';
import { MINUTE_MS } from '../format.ts';
import { sum } from '../sum.ts';
import type { ClusterWatch } from '../watch/cluster-watch.ts';
import { type Observer, RaftWatch } from '../watch/raft-watch.ts';
import { tellEvents } from './tell-events.ts';
import type { ViewContext } from './view.ts';

/** Leader, new leader, follower, catching up, offline, or leaderless. A space means that the broker has no replica. */
export type Role = 'L' | 'n' | 'f' | 'c' | 'd' | 'x';

type Partition = Metadata['topics'][number]['partitions'][number];

const NEW_LEADER_MS = 30_000;
const CHART_MINUTES = 60;
const CATCH_UPS_SHOWN = 12;

const watches = new WeakMap<ClusterWatch, RaftWatch>();

export async function clusterView(context: ViewContext) {
  const { metadata, observer, catchUps } = await entryOf(watches, context.watch, () => new RaftWatch()).look(context);
  const live = new Set(metadata.brokers.map(({ nodeId }) => nodeId));
  const ids = [...new Set([...live, ...context.look.brokers.map(({ id }) => id)])].sort((a, b) => a - b);
  const partitions = metadata.topics.flatMap((topic) => topic.partitions);
  const newlyLed = new Set(
    observer?.events.flatMap((event) =>
      event.kind === 'elected' && observer.report.log.nowMs - event.timeMs < NEW_LEADER_MS
        ? `${event.topic} ${event.partition}`
        : [],
    ),
  );
  const lagging = new Set(catchUps.map(({ topic, partition, broker }) => `${topic} ${partition} ${broker}`));
  const roleOf = (
    id: number,
    topic: string | null,
    { partitionIndex, leaderId, replicaNodes, isrNodes }: Partition,
  ): Role | ' ' => {
    if (id === leaderId) return newlyLed.has(`${topic} ${partitionIndex}`) ? 'n' : 'L';
    if (!replicaNodes.includes(id)) return ' ';
    if (!live.has(id)) return 'd';
    if (leaderId < 0) return 'x';
    return isrNodes.includes(id) && !lagging.has(`${topic} ${partitionIndex} ${id}`) ? 'f' : 'c';
  };
  return {
    isFlotilla: context.look.isFlotilla,
    partitions: partitions.length,
    leaderless: sum(partitions, ({ leaderId }) => Number(leaderId < 0)),
    brokers: ids.map((id) => ({
      id,
      isGone: !live.has(id),
      leads: sum(partitions, ({ leaderId }) => Number(leaderId === id)),
      heardAgoMs: observer?.report.peers.find(({ broker }) => broker === id)?.heardAgoMs,
    })),
    topics: metadata.topics
      .toSorted((a, b) => Number(a.isInternal) - Number(b.isInternal) || (a.name! < b.name! ? -1 : 1))
      .map((topic) => ({
        name: topic.name ?? '',
        /** One string per partition, with one role character per broker. */
        roles: topic.partitions
          .toSorted((a, b) => a.partitionIndex - b.partitionIndex)
          .map((partition) => ids.map((id) => roleOf(id, topic.name, partition)).join('')),
      })),
    catchingUp: catchUps.length,
    catchUps: catchUps
      .sort((a, b) => (b.copiedBytes ?? 0) - (a.copiedBytes ?? 0) || b.entriesBehind - a.entriesBehind)
      .slice(0, CATCH_UPS_SHOWN),
    raft: observer && storyOf(observer),
  };
}

function storyOf({ broker, events, report: { log, metadata } }: Observer) {
  const elections = events.filter(({ kind }) => kind === 'elected');
  const startMs = (Math.floor(log.nowMs / MINUTE_MS) - CHART_MINUTES + 1) * MINUTE_MS;
  const values = new Array<number>(CHART_MINUTES).fill(0);
  for (const { timeMs } of elections) {
    const minute = Math.floor((timeMs - startMs) / MINUTE_MS);
    if (minute in values) values[minute]!++;
  }
  return {
    witness: broker,
    metadata,
    sinceMs: log.sinceMs,
    nowMs: log.nowMs,
    lastElectionMs: elections.at(-1)?.timeMs,
    elections: { startMs, stepMs: MINUTE_MS, values },
    log: tellEvents(events),
  };
}
