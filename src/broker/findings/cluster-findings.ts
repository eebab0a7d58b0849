/** Findings about brokers, quorums and replicas, as this broker sees them. */

import type { Advice, Finding } from '../../admin-api/finding.ts';
import { advise } from '../../admin-api/finding.ts';
import { majority } from '../../raft/core/quorum.ts';
import type { Membership } from '../../raft/core/types.ts';
import { type BrokerId, METADATA_GROUP_ID } from '../../std/brands.ts';
import { capital } from '../../std/capital.ts';
import { flotillaCommand } from '../../std/command-text.ts';
import { counted } from '../../std/counted.ts';
import { formatEndpoint } from '../../std/format-endpoint.ts';
import { absentVoters, electionAdvice } from '../cluster/membership/election-advice.ts';
import { VOTERS_MIN } from '../cluster/membership/metadata-membership.ts';
import { expectedInSync } from '../cluster/placement/expected-in-sync.ts';
import { hostsOf } from '../cluster/placement/hosts.ts';
import { isLostForGood } from '../cluster/placement/is-lost-for-good.ts';
import type { MetricSources } from '../metrics/metric-sources.ts';
import type { PartitionLog } from '../partition/partition-log.ts';
import { aboutPartitions } from './named.ts';
import { partitionsOn } from './partitions-on.ts';

const RESTART_WINDOW_MS = 900_000;
const RESTARTS_MIN = 3;

type Sources = Pick<MetricSources, 'cluster' | 'raft'>;

const nameOf = ({ topic, partition }: PartitionLog): string => `${topic}-${partition}`;

export function* clusterFindings(sources: Sources): Generator<Finding> {
  yield* controllerFindings(sources);
  yield* absentBrokers(sources);
  yield* restartingBrokers(sources);
  yield* olderBrokers(sources);
  yield* leaderless(sources);
  yield* shortOfReplicas(sources);
}

function* controllerFindings({ cluster, raft }: Sources): Generator<Finding> {
  const metadata = raft.get(METADATA_GROUP_ID);
  if (metadata === undefined || cluster.controllerId !== undefined) return;
  yield {
    code: 'no-controller',
    severity: 'critical',
    problem: 'The cluster has no controller',
    cause: `A majority of the metadata voters must be online: ${metadata.membership.voters.map((voter) => voter.brokerId).join(', ')}`,
    consequence: 'Topics cannot be created or changed, and failed replicas are not replaced',
    ...whatHelps(metadata.membership, { cluster, raft }),
  };
}

/** A host whose brokers are all offline is one finding, about its first broker. */
function* absentBrokers({ cluster, raft }: Sources): Generator<Finding> {
  // A stopping broker stays live for a while after it has closed its listeners.
  const live = new Set(cluster.liveBrokers().filter((id) => cluster.routes.isReachable(id)));
  const hosts = hostsOf(cluster.image);
  for (const { brokerId, host, port } of cluster.image.brokers.values()) {
    if (live.has(brokerId)) continue;
    const wholeHost = hosts.wholeHostOf(brokerId, (id) => !live.has(id));
    const absent = wholeHost?.brokers ?? [brokerId];
    if (absent[0] !== brokerId) continue;
    const held = new Set(absent.flatMap((id) => partitionsOn(cluster.image, id))).size;
    yield {
      code: 'broker-away',
      broker: brokerId,
      severity: held > 0 ? 'warning' : 'notice',
      problem: wholeHost
        ? `Host ${wholeHost.name} is offline, with brokers ${absent.join(', ')}`
        : `Broker ${brokerId} (${formatEndpoint({ host, port })}) is offline`,
      cause: 'It is not running, or the other brokers cannot reach its Raft port',
      consequence:
        held > 0
          ? `${counted(held, 'partition is', 'partitions are')} under-replicated. Spare ${wholeHost ? 'hosts' : 'brokers'}, if any, take over these replicas after auto.replace.after.ms`
          : 'None, because it has no replicas',
      ...absenceRemedy({ cluster, raft }, absent),
    };
  }
}

/** `absent` is one broker, or all brokers of a host. */
function absenceRemedy({ cluster, raft }: Sources, absent: readonly BrokerId[]): Advice {
  const { image, controllerId } = cluster;
  const broker = absent[0]!;
  const fresh =
    absent.length === 1
      ? `a broker with node.id=${broker} on a new disk`
      : 'its brokers with the same ids on new disks';
  const replace = `start ${fresh}, and its data is re-replicated`;
  const words = absent.length === 1 ? [broker] : ['--host', hostsOf(image).nameOf(broker)!];
  const decommission = mayLeave({ cluster, raft }, absent) ? flotillaCommand('decommission', ...words) : undefined;
  if (image.retiredStores.has(image.brokers.get(broker)!.storeId)) {
    const remedy =
      'Its data was declared lost. Move what is left of it aside with flotilla storage set-aside, and start it';
    return decommission === undefined ? { remedy } : advise(`${remedy}. Or`, decommission);
  }
  // Without a leader nothing can be re-replicated, and an empty directory would only lose the broker's votes.
  const isNeeded =
    controllerId === undefined ||
    absent.some((id) => partitionsOn(image, id, ({ groupId }) => raft.leaderOf(groupId) === undefined).length > 0);
  if (isNeeded) return advise('Start it with its data. If that is lost for good', 'flotilla recover');
  if (decommission !== undefined) return advise('Start it. If it is gone for good', decommission);
  return { remedy: `Start it. If its disk is lost, ${replace}` };
}

/** Whether enough hosts remain to take over their replicas and their vote. */
function mayLeave({ cluster: { image }, raft }: Sources, absent: readonly BrokerId[]): boolean {
  const others = hostsOf(image).count([...image.brokers.keys()].filter((id) => !absent.includes(id)));
  const votes = raft.get(METADATA_GROUP_ID)?.membership.voters.some(({ brokerId }) => absent.includes(brokerId));
  if (votes && others < VOTERS_MIN) return false;
  return absent.every((id) => partitionsOn(image, id, ({ replicas }) => replicas.length > others).length === 0);
}

function* restartingBrokers({ cluster, raft }: Sources): Generator<Finding> {
  for (const { brokerId, host, port } of cluster.image.brokers.values()) {
    const starts = raft.startsOf(brokerId, RESTART_WINDOW_MS);
    if (starts < RESTARTS_MIN) continue;
    yield {
      code: 'restarts',
      broker: brokerId,
      severity: 'warning',
      problem: `Broker ${brokerId} (${formatEndpoint({ host, port })}) keeps restarting`,
      cause: `It started ${starts} times in ${RESTART_WINDOW_MS / 60_000} minutes. Unless you restarted it, it is crashing or being killed`,
      consequence: 'Each time, its partitions change leaders and its replicas have to catch up',
      remedy: 'Check its last log lines before each start',
    };
  }
}

/** Detects only versions that differ in their feature level. */
function* olderBrokers({ cluster, raft }: Sources): Generator<Finding> {
  const levels = new Map<BrokerId, number>();
  for (const { brokerId } of cluster.image.brokers.values()) {
    const level = raft.featureLevelOf(brokerId);
    if (level !== undefined) levels.set(brokerId, level);
  }
  const highest = Math.max(...levels.values());
  const older = [...levels].filter(([, level]) => level < highest).map(([brokerId]) => brokerId);
  if (older.length === 0) return;
  yield {
    code: 'versions-differ',
    severity: 'notice',
    problem: `Broker${older.length === 1 ? '' : 's'} ${older.sort((a, b) => a - b).join(', ')} ${verb('run', older.length)} an older version than the others`,
    cause: `An upgrade is unfinished: other brokers support feature level ${highest}`,
    consequence: `The cluster stays at feature level ${cluster.image.featureLevel}`,
    ...advise('Finish it with the new version', 'flotilla upgrade'),
  };
}

function* leaderless({ cluster, raft }: Sources): Generator<Finding> {
  const isThere = isLive({ cluster, raft });
  const byCause = new Map<string, { advice: Advice; names: string[] }>();
  const lost: string[] = [];
  for (const { name, partitions } of cluster.image.topics.values()) {
    for (const placement of partitions) {
      const { partition, groupId, replicas, removing } = placement;
      if (raft.leaderOf(groupId) !== undefined) continue;
      if (isLostForGood(cluster.image, placement)) {
        lost.push(`${name}-${partition}`);
        continue;
      }
      const holders = [...replicas, ...removing];
      const own = cluster.partition(name, partition)?.group.membership;
      // Leave it to a live broker with a replica, which knows the actual voters.
      if (own === undefined && holders.some(({ brokerId }) => isThere(brokerId))) continue;
      const advice = whatHelps(own ?? { voters: holders, votersOutgoing: [], learners: [] }, { cluster, raft });
      const names = byCause.get(advice.remedy)?.names ?? [];
      names.push(`${name}-${partition}`);
      byCause.set(advice.remedy, { advice, names });
    }
  }
  if (lost.length > 0) {
    yield {
      code: 'majority-lost',
      severity: 'critical',
      ...aboutPartitions(`${counted(lost.length, 'partition')} lost the majority of replicas for good`, lost.sort()),
      cause: 'The data directories of those replicas were replaced by empty ones, or declared lost',
      consequence: 'Such a partition is offline, and will not recover by itself',
      ...advise('See what survived and what may be lost', 'flotilla recover'),
    };
  }
  for (const { advice, names } of byCause.values()) {
    yield {
      code: 'no-leader',
      severity: 'critical',
      ...aboutPartitions(`${counted(names.length, 'partition')} without a leader`, names.sort()),
      cause: 'An election needs a majority of the replicas, or acknowledged records could be lost',
      consequence: `${names.length === 1 ? 'It' : 'They'} cannot be written or read`,
      ...advice,
    };
  }
}

/** Covers only the partitions that this broker leads. */
function* shortOfReplicas({ cluster }: Sources): Generator<Finding> {
  const inSync = ({ group }: PartitionLog): number => group.inSyncBrokers.length;
  const expected = (log: PartitionLog): BrokerId[] => expectedInSync(cluster.image, log);
  const led = [...cluster.partitions()].filter(
    (log) => log.isLeader && inSync(log) < Math.max(log.inSyncMin, expected(log).length),
  );
  const missing = (logs: readonly PartitionLog[]): string => {
    const brokers = new Set(logs.flatMap((log) => expected(log).filter((id) => !log.group.inSyncBrokers.includes(id))));
    const live = cluster.liveBrokers();
    const [first] = brokers;
    const host =
      first === undefined ? undefined : hostsOf(cluster.image).wholeHostOf(first, (id) => !live.includes(id));
    if (host !== undefined && [...brokers].every((id) => host.brokers.includes(id))) {
      return `Their replicas on host ${host.name} are offline`;
    }
    return `Their replicas on broker${brokers.size === 1 ? '' : 's'} ${[...brokers].sort((a, b) => a - b).join(', ')} are offline or lagging`;
  };
  const names = (logs: readonly PartitionLog[]): string[] => logs.map(nameOf).sort();
  const areAllLive = ({ group: { membership }, inSyncMin }: PartitionLog): boolean =>
    membership.voters.length >= inSyncMin &&
    membership.voters.every(({ brokerId }) => cluster.liveBrokers().includes(brokerId));
  const refusing = led.filter((log) => inSync(log) < log.inSyncMin);
  if (refusing.length > 0) {
    const hasMajority = refusing.some((log) => inSync(log) >= majority(log.group.membership.voters.length));
    const alternative = hasMajority
      ? 'temporarily lower min.insync.replicas of the topics'
      : 'wait for those that are catching up';
    yield {
      code: 'too-few-replicas',
      broker: cluster.brokerId,
      severity: 'critical',
      ...aboutPartitions(
        `${counted(refusing.length, 'partition')} led by broker ${cluster.brokerId} ${verb('reject', refusing.length)} writes`,
        names(refusing),
      ),
      cause: `${missing(refusing)}, so the ISR is smaller than ${hasMajority ? 'min.insync.replicas' : 'a majority'}`,
      consequence: 'Producers get NOT_ENOUGH_REPLICAS until enough replicas are back',
      remedy: refusing.every(areAllLive)
        ? `These brokers are running. Unless they are catching up, check their disks, and their network and that of broker ${cluster.brokerId}`
        : `Start these brokers, or ${alternative}`,
    };
  }
  const short = led.filter((log) => inSync(log) >= log.inSyncMin);
  const atLimit = short.filter((log) => inSync(log) === log.inSyncMin);
  if (atLimit.length > 0) {
    yield {
      code: 'next-failure-stops-writes',
      broker: cluster.brokerId,
      severity: 'warning',
      ...aboutPartitions(
        `${counted(atLimit.length, 'partition')} led by broker ${cluster.brokerId} will reject writes if one more replica falls behind`,
        names(atLimit),
      ),
      cause: missing(atLimit),
      consequence: 'The next broker that fails or restarts stops their producers',
      ...advise('Do not restart another broker until they are in sync again', 'flotilla cluster status'),
    };
  } else if (short.length > 0) {
    yield {
      code: 'replicas-behind',
      broker: cluster.brokerId,
      severity: 'notice',
      ...aboutPartitions(
        `Broker ${cluster.brokerId} leads ${counted(short.length, 'under-replicated partition')}`,
        names(short),
      ),
      cause: missing(short),
      consequence: 'They remain available. A replica that returns catches up automatically',
      ...advise('Wait until they are in sync', 'flotilla cluster status'),
    };
  }
}

function whatHelps(membership: Membership, sources: Sources): Advice {
  const isThere = isLive(sources);
  const absent = absentVoters(membership, isThere);
  const { brokers, retiredStores } = sources.cluster.image;
  const first = capital(electionAdvice(membership, isThere, retiredStores));
  if (absent.length === 0)
    return advise(`${first}. If no leader is elected, replicas are corrupt or have lost their WAL`, 'flotilla recover');
  // A recovery waits for every broker that may have a replica, and not only for this group's voters.
  const offline = [...brokers.values()].filter((each) => !isThere(each.brokerId) && !retiredStores.has(each.storeId));
  const lost = [...new Set([...absent, ...offline.map(({ brokerId }) => brokerId)])].sort((a, b) => a - b);
  const own = absent.length === 1 ? 'its data' : 'their data';
  const whose = lost.length === absent.length ? own : `the data of brokers ${lost.join(', ')}`;
  return advise(`${first}. If ${whose} is lost for good`, `flotilla recover --lost ${lost.join(',')}`);
}

function isLive({ cluster, raft }: Sources): (broker: Parameters<Sources['raft']['isBrokerLive']>[0]) => boolean {
  return (broker) => broker === cluster.brokerId || raft.isBrokerLive(broker);
}

function verb(plural: string, subjects: number): string {
  return subjects === 1 ? `${plural}s` : plural;
}
