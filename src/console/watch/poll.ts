/** A Look is one poll of the cluster: a few requests per broker, regardless of the number of topics and groups. */

import type { BrokerStatus } from '../../admin-api/doctor.ts';
import { DOCTOR } from '../../admin-api/doctor.ts';
import type { Finding } from '../../admin-api/finding.ts';
import type { Export } from '../../admin-api/lake.ts';
import type { MirrorStatus } from '../../admin-api/mirror.ts';
import { type CommittedOffset, committedOffsetsAt } from '../../client/admin/group-positions.ts';
import { assignedPartitions, listGroupsOf } from '../../client/admin/groups.ts';
import { exportsOf } from '../../client/admin/lake.ts';
import { isResendGroup } from '../../client/admin/resend-group.ts';
import { runCommand } from '../../client/admin/run-command.ts';
import type { SharePosition } from '../../client/admin/share-offsets.ts';
import { readFeatureLevel } from '../../client/feature-level.ts';
import type { KafkaClient } from '../../client/kafka-client.ts';
import { listOffsets } from '../../client/list-offsets.ts';
import { diagnoseCluster } from '../../client/operations/diagnose-cluster.ts';
import type { TopicPartition } from '../../client/topic-partition.ts';
import { CONSUMER_OFFSETS_TOPIC } from '../../kafka-protocol/internal-topics.ts';
import { describeGroupsApi } from '../../kafka-protocol/messages/describe-groups.ts';
import { FLOOR_LEVEL, LEVEL } from '../../std/feature-level.ts';
import { type MirrorGap, mirrorStatusAt } from './poll-mirror.ts';
import { pollShareGroups } from './poll-share-groups.ts';

export const POLL_MS = 5000;
/** The interval while no page is open. */
export const BACKGROUND_POLL_MS = 30_000;
/** Polls further apart than this leave a gap in the history. */
export const UNWATCHED_MS = 60_000;

/** Whether a rate can be computed from two polls. The poll right after a change comes too soon. */
export const givesRate = (elapsedMs: number): boolean => elapsedMs >= 1000 && elapsedMs < UNWATCHED_MS;

export interface Partition extends TopicPartition {
  readonly leader: number | undefined;
  readonly epoch: number;
  readonly replicas: readonly number[];
  readonly inSync: readonly number[];
  /** Undefined if the leader did not report it. */
  end?: number | undefined;
}

export interface Topic {
  readonly name: string;
  readonly isInternal: boolean;
  /** Indexed by partition number. */
  readonly partitions: readonly Partition[];
}

export interface Group {
  readonly name: string;
  readonly coordinator: number;
  readonly isRunning: boolean;
  /** Also 0 for a running group whose protocol DescribeGroups does not support. */
  readonly members: number;
  /** For a share group, its start offsets. */
  readonly offsets: readonly CommittedOffset[];
  /** The partitions that a consumer group's members own. Kafka does not tell them for its KIP-848 groups. */
  readonly assigned?: readonly TopicPartition[];
  /** Only a share group has these. They are null if its coordinator did not collect them in time. */
  readonly shares?: readonly SharePosition[] | null;
}

export interface Broker {
  readonly id: number;
  /** `away`: offline according to the cluster. `silent`: listed as live, but not responding to the console. */
  readonly state: 'up' | 'silent' | 'away';
  readonly address?: string;
  readonly rack?: string | null;
  /** `status` and `findings` need a Flotilla broker, and DESCRIBE on the cluster. */
  readonly status?: BrokerStatus | undefined;
  readonly findings?: readonly Finding[] | undefined;
}

export interface Poll {
  readonly atMs: number;
  readonly isFlotilla: boolean;
  readonly controller: number;
  readonly brokers: readonly Broker[];
  readonly topics: ReadonlyMap<string, Topic>;
  readonly partitions: readonly Partition[];
  readonly groups: readonly Group[];
  /** Whether a coordinator is offline or did not respond. */
  readonly mayLackGroups: boolean;
  readonly exports: readonly Export[];
  readonly mirror: MirrorStatus | MirrorGap;
  /** The findings of `flotilla doctor`. Undefined if no broker provides them. */
  readonly findings: readonly Finding[] | undefined;
}

/** Whether every broker, leader and coordinator has responded, so that a problem that is not found does not exist. */
export function isComplete({ brokers, partitions, topics, findings, mayLackGroups }: Poll): boolean {
  const hasReported = (broker: Broker): boolean =>
    broker.state === 'up' && (findings === undefined || broker.findings !== undefined);
  const hasResponded = ({ topic, leader, end }: Partition): boolean => (topics.has(topic) ? end : leader) !== undefined;
  return !mayLackGroups && brokers.every(hasReported) && partitions.every(hasResponded);
}

/** Rejects only if no broker responds. */
export async function pollCluster(client: KafkaClient): Promise<Poll> {
  const metadata = await client.metadata(null);
  const levels = await readFeatureLevel(client);
  const isFlotilla = levels.highest >= FLOOR_LEVEL;
  const hasMirrors = levels.before >= LEVEL.mirrors;
  const topics = metadata.topics.map(topicOf).sort((a, b) => (a.name < b.name ? -1 : 1));
  const answers = await Promise.all(
    metadata.brokers.map(async ({ nodeId: id, host, port, rack }) => {
      const [groups, status, findings, mirror] = await Promise.all([
        groupsOf(client, id).catch(() => undefined),
        isFlotilla ? runCommand(client, DOCTOR.status, {}, id).catch(() => undefined) : undefined,
        isFlotilla
          ? runCommand(client, DOCTOR.problems, {}, id)
              .then(({ problems }) => problems)
              .catch(() => undefined)
          : undefined,
        hasMirrors && id === metadata.controllerId ? mirrorStatusAt(client, id) : undefined,
      ]);
      const state = (groups ?? status) === undefined ? 'silent' : 'up';
      const lake = status && (await exportsOf(client, id).catch(() => undefined));
      return {
        groups,
        lake,
        mirror,
        broker: { id, state, address: `${host}:${port}`, rack, status, findings } satisfies Broker,
      };
    }),
  );
  const brokers = new Map<number | undefined, Broker>(answers.map(({ broker }) => [broker.id, broker]));
  const partitions = topics.flatMap((topic) => topic.partitions);
  const registered = answers.flatMap(({ broker }) => broker.status?.brokers ?? []).map(({ id }) => id);
  for (const id of [...registered, ...partitions.flatMap(({ replicas }) => replicas)]) {
    if (!brokers.has(id)) brokers.set(id, { id, state: 'away' });
  }

  // Fetch end offsets after the groups, so that no committed offset exceeds its end offset.
  const led = topics
    .flatMap((topic) => (topic.isInternal ? [] : topic.partitions))
    .filter(({ leader }) => brokers.get(leader)?.state === 'up');
  for (const [i, end] of (await listOffsets(client, led, 'latest')).entries()) led[i]!.end = end ?? undefined;
  // A user who may not see the offsets topic has only the other partitions to go by.
  const coordinating = topics.find(({ name }) => name === CONSUMER_OFFSETS_TOPIC)?.partitions ?? partitions;
  return {
    atMs: client.clock.wallMs(),
    findings: await findingsOf(client, [...brokers.values()]),
    isFlotilla,
    controller: metadata.controllerId,
    brokers: [...brokers.values()].sort((a, b) => a.id - b.id),
    topics: new Map(topics.filter(({ isInternal }) => !isInternal).map((topic) => [topic.name, topic])),
    partitions,
    mayLackGroups:
      answers.some(({ groups }) => groups === undefined) ||
      coordinating.some(({ leader }) => brokers.get(leader)?.state !== 'up'),
    exports: answers.flatMap(({ lake }) => lake?.exports ?? []),
    mirror: hasMirrors ? (answers.find(({ mirror }) => mirror)?.mirror ?? 'no-controller') : 'unsupported',
    groups: [...new Map(answers.flatMap(({ groups = [] }) => groups).map((group) => [group.name, group])).values()],
  };
}

async function findingsOf(client: KafkaClient, brokers: readonly Broker[]): Promise<Poll['findings']> {
  if (brokers.every(({ findings }) => findings === undefined)) return undefined;
  const own = brokers.flatMap(({ findings = [] }) => findings);
  // Only a direct probe tells whether an offline broker is dead, frozen or cut off.
  return own.some(({ code }) => code === 'broker-away') ? (await diagnoseCluster(client)).problems : own;
}

function topicOf({
  name,

  isInternal,
  partitions,
}: Awaited<ReturnType<KafkaClient['metadata']>>['topics'][number]): Topic {
  return {
    name: name ?? '',
    isInternal,
    partitions: partitions
      .map((each) => ({
        topic: name ?? '',
        partition: each.partitionIndex,
        leader: each.leaderId < 0 ? undefined : each.leaderId,
        epoch: each.leaderEpoch,
        replicas: each.replicaNodes,
        inSync: each.isrNodes,
      }))
      .sort((a, b) => a.partition - b.partition),
  };
}

async function groupsOf(client: KafkaClient, coordinator: number): Promise<Group[]> {
  // The poll reports an offline coordinator in `mayLackGroups`.
  const all = await listGroupsOf(client, coordinator, () => undefined);
  // The record of what was sent again would look like an application that has stopped.
  const listed = all.filter(({ group }) => !isResendGroup(group));
  if (listed.length === 0) return [];
  const names = listed.map(({ group }) => group);
  const [shares, offsets, described] = await Promise.all([
    pollShareGroups(client, coordinator, listed),
    committedOffsetsAt(client, coordinator, names),
    client.askBroker(coordinator, {
      api: describeGroupsApi,
      body: { groups: names, includeAuthorizedOperations: false },
    }),
  ]);
  const members = new Map(described.groups.map((each) => [each.groupId, each.members]));
  const assignedIn = (name: string): TopicPartition[] =>
    members.get(name)?.flatMap(({ memberAssignment }) => assignedPartitions(memberAssignment)) ?? [];
  return listed.map(({ group: name, state, protocol }) => ({
    name,
    coordinator,
    isRunning: state !== 'Empty' && state !== 'Dead',
    members: members.get(name)?.length ?? 0,
    assigned: protocol === 'consumer' ? assignedIn(name) : [],
    offsets: offsets.get(name) ?? [],
    ...shares.get(name),
  }));
}
