import { committedOffsets } from '../../client/admin/group-positions.ts';
import { type DescribedGroup, describeGroup } from '../../client/admin/groups.ts';
import { type SharePosition, sharePositions } from '../../client/admin/share-offsets.ts';
import type { KafkaClient } from '../../client/kafka-client.ts';
import { expectNone } from '../../client/request-error.ts';
import { partitionsOf } from '../../client/topic-partition.ts';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { leaveGroupApi } from '../../kafka-protocol/messages/leave-group.ts';
import { shareGroupDescribeApi } from '../../kafka-protocol/messages/share-group-describe.ts';
import { shareGroupHeartbeatApi } from '../../kafka-protocol/messages/share-group-heartbeat.ts';
import type { GroupShard } from '../../modules/groups/group-shard.ts';
import { counted } from '../../std/counted.ts';
import type { OffsetRange } from '../../std/offset-range.ts';
import type { FirstFetches } from './first-fetches.ts';
import { coordinatorOn, groupShards } from './group-shards.ts';
import { checkStarted, checkUnfinished } from './share-obstacles.ts';
import type { TestBrokers } from './test-brokers.ts';
import { TopicReader } from './topic-reader.ts';
import { type Obstacle, WAIT_MS } from './wait-until.ts';

/** A lag that exceeds the wanted one by this much is not counted further. */
const EXCESS_MAX = 1_000;

/** Watches and disturbs the groups of a test cluster. */
export class TestGroups {
  readonly #brokers: TestBrokers;
  readonly #client: KafkaClient;
  readonly #fetches: FirstFetches;

  constructor(brokers: TestBrokers, client: KafkaClient, fetches: FirstFetches) {
    this.#brokers = brokers;
    this.#client = client;
    this.#fetches = fetches;
  }

  /** Without `wanted`, any number of members but 0 will do. */
  async checkMembers(group: string, wanted: number | undefined): Promise<Obstacle> {
    const described = await describeGroup(this.#client, group);
    const { members, state } = described;
    if (members.length !== (wanted ?? members.length))
      return `${group} has ${counted(members.length, 'member')}, not ${wanted}${this.#otherGroups(group)}`;
    if (wanted === 0) return undefined;
    if (state !== 'Stable') return conditionOf(described) + this.#otherGroups(group);
    if (described.type === 'share') {
      const positions = await sharePositions(this.#client, group);
      return checkStarted(positions) ?? this.#checkSubscribed(group, positions);
    }
    for (const { memberId, clientId } of members) {
      const unfetched = this.#fetches.unfetched(memberId) ?? ['its assignment'];
      if (unfetched.length > 0) return `client ${clientId} of ${group} has not fetched ${unfetched.join(', ')}`;
    }
    return undefined;
  }

  /** Counts the records that a consumer would get. Markers, aborted and compacted records only take offsets. */
  async checkLag(group: string, lagMax: number): Promise<Obstacle> {
    const described = await describeGroup(this.#client, group);
    if (described.type === 'share') {
      const positions = await sharePositions(this.#client, group);
      const obstacle = checkUnfinished(positions, lagMax) ?? (await this.#checkSubscribed(group, positions));
      return obstacle && `${obstacle}; ${conditionOf(described)}`;
    }
    if (described.members.length > 0 && described.state !== 'Stable') return conditionOf(described);
    const committed = await committedOffsets(this.#client, group);
    const assigned = described.members.flatMap(({ partitions }) => partitions);
    const topics = new Set([...assigned, ...committed].map(({ topic }) => topic));
    if (topics.size === 0)
      return `${conditionOf(described)}, and neither partitions nor committed offsets${this.#otherGroups(group)}`;
    let lag = 0;
    let skipped = 0;
    for (const topic of topics) {
      const reader = new TopicReader(this.#client, topic);
      const gaps = new Map<number, { next: number; ranges: readonly OffsetRange[] }>();
      for (const { partition } of await partitionsOf(this.#client, topic)) {
        const { start = 0, skipped: ranges = [] } = this.#fetches.positionOf(group, { topic, partition }) ?? {};
        // A consumer that starts at the end commits nothing for a partition without new records.
        const next = committed.find((each) => each.topic === topic && each.partition === partition)?.offset ?? start;
        gaps.set(partition, { next, ranges });
        reader.positions.set(partition, Math.min(next, ranges[0]?.from ?? next));
      }
      for await (const records of reader.read()) {
        for (const { partition, offset } of records) {
          const { next = 0, ranges = [] } = gaps.get(partition) ?? {};
          const isSkipped = ranges.some(({ from, to }) => from <= offset && offset < to);
          if (isSkipped) skipped++;
          if (isSkipped || offset >= next) lag++;
        }
        if (lag > lagMax + EXCESS_MAX) return `the lag is at least ${lag} records; ${causeOfLag(described, skipped)}`;
      }
    }
    return lag <= lagMax ? undefined : `the lag is ${counted(lag, 'record')}; ${causeOfLag(described, skipped)}`;
  }

  /** The groups that consume nothing now, which often explains why records are missing. */
  idleGroups(): string[] {
    return this.#list()
      .filter(({ state }) => state !== 'Stable')
      .map(({ groupId, state, memberCount }) =>
        conditionOf({ group: groupId, state, members: { length: memberCount } }),
      );
  }

  async coordinator(group: string): Promise<{ id: number; shard: GroupShard }> {
    let found: { id: number; shard: GroupShard } | undefined;
    await this.#brokers.until(() => {
      for (const broker of this.#brokers.mainSide()) {
        const shard = coordinatorOn(broker).shardOf(group);
        if (typeof shard !== 'number' && shard.availability() === ErrorCode.NONE) found = { id: broker.id, shard };
      }
      return found === undefined ? `${group} has no coordinator` : undefined;
    }, WAIT_MS);
    return found!;
  }

  async rebalance(group: string): Promise<void> {
    if ((await this.#running(group)).type === 'share')
      throw new Error(`${group} is a share group, which has no rebalances. Use expireSession or kill`);
    (await this.coordinator(group)).shard.rebalance(group);
  }

  async expireSession(group: string, clientId: string | undefined): Promise<void> {
    const { members: all, type } = await this.#running(group);
    const members = all.filter((member) => member.clientId === (clientId ?? member.clientId));
    if (members.length === 0) {
      const known = [...new Set(all.map((member) => member.clientId))].join(', ');
      throw new Error(`${group} has no member with the client id ${clientId}, only ${known}`);
    }
    if (type === 'share') {
      for (const { memberId } of members) await this.#removeShareMember(group, memberId);
      return;
    }
    const { errorCode } = await this.#client.askCoordinator(group, {
      api: leaveGroupApi,
      body: {
        groupId: group,
        members: members.map(({ memberId, groupInstanceId }) => ({ memberId, groupInstanceId })),
      },
      codeOf: (response) => response.errorCode,
    });
    expectNone(`Group ${group}`, errorCode);
  }

  /** A new topic gets its positions only at the next heartbeat of a member that subscribes to it. */
  async #checkSubscribed(group: string, positions: readonly SharePosition[]): Promise<Obstacle> {
    const { groups } = await this.#client.askCoordinator(group, {
      api: shareGroupDescribeApi,
      body: { groupIds: [group] },
      codeOf: (response) => response.groups[0]?.errorCode,
    });
    const exists = (name: string): boolean =>
      this.#brokers.mainSide().some((broker) => coordinatorOn(broker).shareOffsets.topicNamed(name) !== undefined);
    const missing = groups[0]?.members
      .flatMap(({ subscribedTopicNames }) => subscribedTopicNames)
      .find((name) => exists(name) && !positions.some(({ topic }) => topic === name));
    return missing && `${missing} has not been assigned`;
  }

  async #removeShareMember(groupId: string, memberId: string): Promise<void> {
    const { errorCode } = await this.#client.askCoordinator(groupId, {
      api: shareGroupHeartbeatApi,
      body: { groupId, memberId, memberEpoch: -1 },
      codeOf: (response) => response.errorCode,
    });
    if (errorCode !== ErrorCode.UNKNOWN_MEMBER_ID) expectNone(`Group ${groupId}`, errorCode);
  }

  #list(): ReturnType<GroupShard['list']> {
    return groupShards(this.#brokers.mainSide()).flatMap((shard) =>
      shard.availability() === ErrorCode.NONE ? shard.list() : [],
    );
  }

  /** A hint if the group does not exist. Frameworks change group ids: NestJS appends `-server`. */
  #otherGroups(group: string): string {
    const names = this.#list().map(({ groupId }) => groupId);
    return names.length === 0 || names.includes(group) ? '' : ` (existing groups: ${names.sort().join(', ')})`;
  }

  async #running(group: string): Promise<DescribedGroup> {
    const described = await describeGroup(this.#client, group);
    if (described.members.length === 0)
      throw new Error(`${group} has no members${this.#otherGroups(group)}. Call waitForGroup first`);
    return described;
  }
}

function causeOfLag(described: DescribedGroup, skipped: number): string {
  if (skipped === 0) return conditionOf(described);
  return `${described.group} skipped ${counted(skipped, 'record')} when it joined again without a committed offset`;
}

function conditionOf({ group, state, members }: { group: string; state: string; members: { length: number } }): string {
  if (members.length === 0) return `${group} has no members`;
  return state === 'Stable' ? `${group} has ${counted(members.length, 'member')}` : `${group} is rebalancing`;
}
