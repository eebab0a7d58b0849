/** What is wrong going by the last minute of this broker: slowness, links that break, clients that are turned away. */

import type { Finding } from '../../admin-api/finding.ts';
import { counted } from '../../std/counted.ts';
import { LEVEL } from '../../std/feature-level.ts';
import { EXEMPT_CLIENT_IDS } from '../config/gateway-properties.ts';
import type { Activity, MetricSources } from '../metrics/metric-sources.ts';
import { SLOW_COMMIT_MS, SLOW_FLUSH_MS, STALL_MS } from './recent-activity.ts';

type Sources = Pick<MetricSources, 'cluster' | 'process' | 'lastMinute' | 'isDiskStalled'>;

// Fewer than these in a minute happen on any busy machine.
const SLOW_FLUSHES_MIN = 20;
const SLOW_COMMITS_MIN = 50;
const SLOW_COMMITS_SHARE_MIN = 0.25;
const STALLS_MIN = 5;
const LINKS_BROKEN_MIN = 5;
const PRODUCE_ERRORS_MIN = 5;

const PRODUCE_REMEDIES: Readonly<Record<string, string>> = {
  MESSAGE_TOO_LARGE: 'Send smaller records, or: flotilla topics alter TOPIC max.message.bytes=BYTES',
  TOPIC_AUTHORIZATION_FAILED: 'If the user is meant to write: flotilla acls add --user NAME --producer --topic TOPIC',
};

export function* activityFindings({ cluster, process, lastMinute, isDiskStalled }: Sources): Generator<Finding> {
  const { brokerId } = cluster;
  const activity = lastMinute();
  const ofMachine = [...machineFindings(activity, brokerId, isDiskStalled())];
  yield* ofMachine;
  if (ofMachine.length === 0) yield* slowReplication(activity, brokerId);
  yield* lossFindings(activity, brokerId, process().isLogBlocked === true);
  yield* clientFindings(activity, brokerId);
  yield* unprotectedProducers(activity, cluster.image.featureLevel);
}

/** The same sentences on every broker, so that the doctor says them once. */
function* unprotectedProducers({ counts }: Activity, featureLevel: number): Generator<Finding> {
  if ((counts.unprotectedProduces ?? 0) === 0) return;
  const isLevelLow = featureLevel < LEVEL.gateway;
  yield {
    code: 'kafkajs-unprotected',
    severity: 'warning',
    problem: 'kafkajs producers wrote without a gateway in the last minute',
    cause: isLevelLow
      ? `Gateways need feature level ${LEVEL.gateway}, and the cluster is at ${featureLevel}`
      : `Their client ids match ${EXEMPT_CLIENT_IDS}, or the feature level was raised within that minute`,
    consequence: 'When a leader changes, kafkajs can report success for records that it never sent',
    remedy: isLevelLow
      ? 'Once all brokers run this version: flotilla cluster raise'
      : `Exempt only the client ids of admin tools: flotilla configs set --cluster ${EXEMPT_CLIENT_IDS}=IDS`,
  };
}

function* machineFindings({ counts }: Activity, id: number, isDiskStalled: boolean): Generator<Finding> {
  const { slowFlushes = 0, stalls = 0 } = counts;
  const remedy = `Look for what else uses the disk (iostat -x 1) and for errors (dmesg). To replace it: flotilla drain ${id}`;
  if (isDiskStalled) {
    yield {
      code: 'disk-stalled',
      severity: 'warning',
      problem: `The disk of broker ${id} stands still`,
      cause: 'A flush has been waiting for longer than raft.disk.stall.limit.ms',
      consequence: 'The broker leads nothing, and its replicas do not count',
      remedy,
    };
  } else if (slowFlushes >= SLOW_FLUSHES_MIN) {
    yield {
      code: 'slow-flushes',
      severity: 'warning',
      problem: `The disk of broker ${id} is slow`,
      cause: `${slowFlushes} flushes took more than ${SLOW_FLUSH_MS} ms in the last minute`,
      consequence:
        'Producers wait that long for the partitions that it leads, and for its other partitions once a second broker is slow or offline',
      remedy,
    };
  }
  if (stalls >= STALLS_MIN) {
    yield {
      code: 'stalls',
      severity: 'warning',
      problem: `Broker ${id} stands still again and again`,
      cause: `${stalls} times for more than ${STALL_MS} ms in the last minute: it lacks CPU time or memory, or its machine is paused`,
      consequence: 'Its clients wait, and its partitions change their leaders',
      remedy: 'Look for swapping and stolen time (vmstat 1), and at the limits of its container',
    };
  }
}

function* slowReplication({ counts: { commits = 0, slowCommits = 0 } }: Activity, id: number): Generator<Finding> {
  if (slowCommits < Math.max(SLOW_COMMITS_MIN, SLOW_COMMITS_SHARE_MIN * commits)) return;
  yield {
    code: 'slow-replication',
    severity: 'notice',
    problem: `Broker ${id} waits long for the other replicas of what it leads`,
    cause: `${slowCommits} of ${commits} writes took more than ${SLOW_COMMIT_MS} ms in the last minute. Unless other brokers are named as slow, the network between them is slow or full`,
    consequence: 'Producers wait that long',
    remedy:
      'Measure delay and loss between the brokers (ping). If replicas are being filled: flotilla cluster throttle 10',
  };
}

function* lossFindings({ counts }: Activity, id: number, isLogBlocked: boolean): Generator<Finding> {
  const { linksBroken = 0, damageFound = 0, logLinesDropped = 0 } = counts;
  if (linksBroken >= LINKS_BROKEN_MIN) {
    yield {
      code: 'links-break',
      severity: 'warning',
      problem: `The links of broker ${id} to other brokers keep breaking`,
      cause: `${linksBroken} times in the last minute: the network resets connections, or changes their bytes`,
      consequence: 'Producers wait each time. Nothing damaged is stored',
      remedy: 'Its log names the peer and the reason. Look at firewalls, proxies and network cards between them',
    };
  }
  if (damageFound > 0) {
    yield {
      code: 'damage-found',
      severity: 'notice',
      problem: `Broker ${id} found ${counted(damageFound, 'damaged place')} in its files in the last minute`,
      cause: 'The disk gave back other bytes than were written',
      consequence: 'They are repaired from other replicas, but the disk may do it again',
      remedy: `Look at the disk (dmesg, smartctl). To replace it: flotilla drain ${id}`,
    };
  }
  if (isLogBlocked || logLinesDropped > 0) {
    yield {
      code: 'log-blocked',
      severity: 'warning',
      problem: `Broker ${id} can not write its log`,
      cause: 'The disk of the log is full, or nothing reads its standard output',
      consequence: 'Records are safe, but lines are dropped, and the log will not explain the next failure',
      remedy: 'Make room for the log, or restart the program that collects it',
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
      problem: `Broker ${id} refused ${counted(connectionsRefused, 'connection')} in the last minute`,
      cause: 'Clients want more than max.connections, max.connections.per.ip or its limit of open files allows',
      consequence: 'New clients do not get in',
      remedy: 'Find the client that does not close its connections (ss -tn), or raise the limit',
    };
  }
  for (const [error, count] of Object.entries(produceErrors)) {
    if (count < PRODUCE_ERRORS_MIN) continue;
    yield {
      code: 'produce-errors',
      severity: 'warning',
      problem: `Broker ${id} refuses records with ${error}`,
      cause: `${count} batches in the last minute, for a reason that no retry changes`,
      consequence: 'These records are not stored',
      remedy: PRODUCE_REMEDIES[error] ?? 'Correct the producer: the answer that it got says what is wrong',
    };
  }
}
