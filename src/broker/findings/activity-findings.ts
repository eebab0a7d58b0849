/** Findings from this broker's last minute: slowness, breaking links and rejected clients. */

import type { Advice, Finding } from '../../admin-api/finding.ts';
import { advise } from '../../admin-api/finding.ts';
import { type DegradedBy, SLOW_FLUSH_MS } from '../../raft/raft-group.ts';
import { counted } from '../../std/counted.ts';
import { EXEMPT_CLIENT_IDS } from '../config/gateway-properties.ts';
import type { Activity, MetricSources, WalDiskFacts } from '../metrics/metric-sources.ts';
import { SLOW_COMMIT_MS, STALL_MS } from './recent-activity.ts';

type Sources = Pick<MetricSources, 'cluster' | 'process' | 'lastMinute' | 'isDiskStalled' | 'degradedBy' | 'walDisk'>;

// Lower counts per minute are normal on a busy machine.
const SLOW_FLUSHES_MIN = 20;
const SLOW_DISK_PERCENT_MIN = 10;
const SLOW_COMMITS_MIN = 50;
const SLOW_COMMITS_SHARE_MIN = 0.25;
const STALLS_MIN = 5;
const LINKS_BROKEN_MIN = 5;
const PRODUCE_ERRORS_MIN = 5;

const MINUTE_MS = 60_000;
export const HANDED_OVER =
  'Until it recovers, it leaves its leaderships and kafkajs clients to faster brokers where it can';

const PRODUCE_REMEDIES: Readonly<Record<string, Advice>> = {
  MESSAGE_TOO_LARGE: advise('Send smaller records, or', 'flotilla topics alter TOPIC max.message.bytes=BYTES'),
  TOPIC_AUTHORIZATION_FAILED: advise(
    'If the user is meant to write',
    'flotilla acls add --user NAME --producer --topic TOPIC',
  ),
};

export function* activityFindings({
  cluster,
  process,
  lastMinute,
  isDiskStalled,
  degradedBy,
  walDisk,
}: Sources): Generator<Finding> {
  const { brokerId } = cluster;
  const activity = lastMinute();
  const ofMachine = [...machineFindings(activity, brokerId, isDiskStalled(), degradedBy(), walDisk?.())];
  const own = [
    ...(ofMachine.length > 0 || degradedBy() === 'network' ? ofMachine : slowReplication(activity, brokerId)),
    ...lossFindings(activity, brokerId, process().isLogBlocked === true),
    ...clientFindings(activity, brokerId),
  ];
  for (const finding of own) yield { ...finding, broker: brokerId };
  yield* degradedPeers(cluster);
  yield* unprotectedProducers(activity);
}

/** A starved broker may be too slow to answer doctor itself. */
function* degradedPeers(cluster: Sources['cluster']): Generator<Finding> {
  for (const id of cluster.image.brokers.keys()) {
    if (id === cluster.brokerId || !cluster.isDegraded(id)) continue;
    yield {
      code: 'broker-degraded',
      severity: 'notice',
      broker: id,
      problem: `Broker ${id} is much slower than the other brokers`,
      cause: 'It is starved of CPU, or has a slow disk or network. The event broker-degraded in its log says which',
      consequence: HANDED_OVER,
      remedy:
        'Check its CPU and memory (vmstat 1), the limits of its container, its disk (iostat -x 1) and its network',
    };
  }
}

/** Every broker uses the same text, so that `flotilla doctor` prints it once. */
function* unprotectedProducers({ counts }: Activity): Generator<Finding> {
  if ((counts.unprotectedProduces ?? 0) === 0) return;
  yield {
    code: 'kafkajs-unprotected',
    severity: 'warning',
    problem: 'kafkajs producers wrote without a gateway in the last minute',
    cause: `Their client ids match ${EXEMPT_CLIENT_IDS}`,
    consequence: 'When a leader changes, kafkajs can report success for records that it never sent',
    ...advise('Exempt only the client ids of admin tools', `flotilla configs set --cluster ${EXEMPT_CLIENT_IDS}=IDS`),
  };
}

function* machineFindings(
  { counts }: Activity,
  id: number,
  isDiskStalled: boolean,
  degradedBy: DegradedBy | undefined,
  walDisk: WalDiskFacts | undefined,
): Generator<Finding> {
  const { stalls = 0 } = counts;
  const slowDiskCause = whyDiskIsSlow(counts, degradedBy);
  const advice = advise(
    'Check for other users of the disk (iostat -x 1) and for errors (dmesg). To replace it',
    `flotilla drain ${id}`,
  );
  const flushed = walDisk === undefined ? 'disk' : 'WAL volume (wal.dir)';
  if (isDiskStalled) {
    yield {
      code: 'disk-stalled',
      severity: 'warning',
      problem: `The ${walDisk?.isDataStalled === true ? 'data volume (log.dirs)' : flushed} of broker ${id} has stalled`,
      cause: 'A flush has been waiting for longer than raft.disk.stall.limit.ms',
      consequence: 'Partitions with a quorum of faster disks do without this broker, and the others wait for it',
      ...advice,
    };
  } else if (slowDiskCause !== undefined) {
    yield {
      code: 'slow-flushes',
      severity: 'warning',
      problem: `The ${flushed} of broker ${id} is slow`,
      cause: slowDiskCause,
      consequence:
        degradedBy === 'disk'
          ? HANDED_OVER
          : 'Producers wait that long for the partitions that it leads, and for its other partitions once a second broker is slow or offline',
      ...advice,
    };
  }
  const remedy = 'Check for swapping and CPU steal (vmstat 1), and the limits of its container';
  if (degradedBy === 'cpu') {
    yield {
      code: 'stalls',
      severity: 'warning',
      problem: `Broker ${id} is starved of CPU`,
      cause: 'Its process has lately been paused for most of the time, unlike those of other brokers',
      consequence: HANDED_OVER,
      remedy,
    };
  } else if (stalls >= STALLS_MIN) {
    yield {
      code: 'stalls',
      severity: 'warning',
      problem: `Broker ${id} keeps stalling`,
      cause: `It stalled ${stalls} times for more than ${STALL_MS} ms in the last minute. It is short of CPU or memory, or its machine is being paused`,
      consequence: 'Its clients are delayed, and its partitions change leaders',
      remedy,
    };
  }
}

/** Names a measure that has passed its threshold, since the others may be near 0. Undefined if none has. */
function whyDiskIsSlow(
  { slowFlushes = 0, slowDiskMs = 0 }: Activity['counts'],
  degradedBy: DegradedBy | undefined,
): string | undefined {
  const slowPercent = Math.round((100 * slowDiskMs) / MINUTE_MS);
  if (slowPercent >= SLOW_DISK_PERCENT_MIN) {
    return `Writes spent ${slowPercent}% of the last minute waiting for flushes that took more than ${SLOW_FLUSH_MS} ms`;
  }
  if (slowFlushes >= SLOW_FLUSHES_MIN)
    return `${slowFlushes} flushes took more than ${SLOW_FLUSH_MS} ms in the last minute`;
  if (degradedBy === 'disk') return 'Its flushes have lately taken several times as long as those of other brokers';
  return undefined;
}

function* slowReplication({ counts: { commits = 0, slowCommits = 0 } }: Activity, id: number): Generator<Finding> {
  if (slowCommits < Math.max(SLOW_COMMITS_MIN, SLOW_COMMITS_SHARE_MIN * commits)) return;
  yield {
    code: 'slow-replication',
    severity: 'notice',
    problem: `Replication from broker ${id} is slow`,
    cause: `${slowCommits} of ${commits} writes took more than ${SLOW_COMMIT_MS} ms in the last minute. Unless other brokers are reported as slow, the network between them is slow or saturated`,
    consequence: 'Producers see the same latency',
    ...advise(
      'Measure latency and packet loss between the brokers (ping). If replicas are being copied',
      'flotilla cluster throttle 10',
    ),
  };
}

function* lossFindings({ counts }: Activity, id: number, isLogBlocked: boolean): Generator<Finding> {
  const { linksBroken = 0, damageFound = 0, logLinesDropped = 0 } = counts;
  if (linksBroken >= LINKS_BROKEN_MIN) {
    yield {
      code: 'links-break',
      severity: 'warning',
      problem: `The links of broker ${id} to other brokers keep breaking`,
      cause: `They broke ${linksBroken} times in the last minute. The network is resetting connections or corrupting data`,
      consequence: 'Producers are delayed each time. No corrupt data is stored',
      remedy: "The broker's log names the peer and the reason. Check firewalls, proxies and network cards between them",
    };
  }
  if (damageFound > 0) {
    yield {
      code: 'damage-found',
      severity: 'notice',
      problem: `Broker ${id} found ${counted(damageFound, 'corrupt range')} in its files in the last minute`,
      cause: 'Files were missing, or the disk returned different bytes than were written',
      consequence: 'Other replicas can repair the files, but the disk may be failing',
      ...advise('Unless files were missing, check the disk (dmesg, smartctl). To replace it', `flotilla drain ${id}`),
    };
  }
  if (isLogBlocked || logLinesDropped > 0) {
    yield {
      code: 'log-blocked',
      severity: 'warning',
      problem: `Broker ${id} cannot write its log output`,
      cause: "The disk with the log file is full, or nothing is reading the broker's standard output",
      consequence: 'Records are safe, but log lines are dropped, so the next failure will be hard to diagnose',
      remedy: 'Free space for the log file, or restart the log collector',
    };
  }
}

function* clientFindings(
  { counts: { connectionsRefused = 0 }, produceErrors }: Activity,
  id: number,
): Generator<Finding> {
  if (connectionsRefused > 0) {
    yield {
      code: 'connections-refused',
      severity: 'warning',
      problem: `Broker ${id} rejected ${counted(connectionsRefused, 'connection')} in the last minute`,
      cause: 'It reached max.connections, max.connections.per.ip or its limit of open files',
      consequence: 'The heaviest user cannot open more connections',
      remedy: 'See the finding connection-limit, which names the limit and its heaviest user',
    };
  }
  for (const [error, count] of Object.entries(produceErrors)) {
    if (count < PRODUCE_ERRORS_MIN) continue;
    yield {
      code: 'produce-errors',
      severity: 'warning',
      problem: `Broker ${id} is rejecting records with ${error}`,
      cause: `${count} batches failed in the last minute with this error, which is not retriable`,
      consequence: 'These records are not stored',
      ...(PRODUCE_REMEDIES[error] ?? {
        remedy: 'Fix the producer. The error message that it received has the details',
      }),
    };
  }
}
