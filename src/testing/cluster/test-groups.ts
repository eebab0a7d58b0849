import { committedOffsets } from '../../client/group-positions.ts';
import { type DescribedGroup, describeGroup } from '../../client/groups.ts';
import type { KafkaClient } from '../../client/kafka-client.ts';
import { expectNone } from '../../client/request-error.ts';
import { partitionsOf } from '../../client/topic-partition.ts';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { leaveGroupApi } from '../../kafka-protocol/messages/leave-group.ts';
import { GroupCoordinator } from '../../modules/groups/group-coordinator.ts';
import type { GroupShard } from '../../modules/groups/group-shard.ts';
import type { Assembly } from '../../server/assemble.ts';
import { counted } from '../../std/counted.ts';
import type { FirstFetches } from './first-fetches.ts';
import type { TestBrokers } from './test-brokers.ts';
import { TopicReader } from './topic-reader.ts';
import { type Obstacle, WAIT_MS } from './wait-until.ts';

/** A lag that exceeds the wanted one by this much is not counted further. */
const EXCESS_MAX = 1_000;

/** Watches and disturbs the consumer groups of a test cluster. */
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
      return `${group} has ${counted(members.length, 'member')}, not ${wanted}`;
    if (wanted === 0) return undefined;
    if (state !== 'Stable') return conditionOf(described);
    for (const { memberId, clientId } of members) {
      const unfetched = this.#fetches.unfetched(memberId) ?? ['its assignment'];
      if (unfetched.length > 0) return `client ${clientId} of ${group} has not fetched ${unfetched.join(', ')}`;
    }
    return undefined;
  }

  /** Counts the records that a consumer would get. Markers, aborted and compacted records only take offsets. */
  async checkLag(group: string, lagMax: number): Promise<Obstacle> {
    const described = await describeGroup(this.#client, group);
    if (described.members.length > 0 && described.state !== 'Stable') return conditionOf(described);
    const committed = await committedOffsets(this.#client, group);
    const assigned = described.members.flatMap(({ partitions }) => partitions);
    const topics = new Set([...assigned, ...committed].map(({ topic }) => topic));
    if (topics.size === 0) return `${conditionOf(described)}, and neither partitions nor committed offsets`;
    let lag = 0;
    for (const topic of topics) {
      const reader = new TopicReader(this.#client, topic);
      // A consumer that starts at the end commits nothing for a partition without new records.
      for (const each of await partitionsOf(this.#client, topic)) {
        reader.positions.set(each.partition, this.#fetches.startOf(group, each) ?? 0);
      }
      for (const each of committed) if (each.topic === topic) reader.positions.set(each.partition, each.offset);
      for await (const { length } of reader.read()) {
        lag += length;
        if (lag > lagMax + EXCESS_MAX) return `the lag is at least ${lag} records; ${conditionOf(described)}`;
      }
    }
    return lag <= lagMax ? undefined : `the lag is ${counted(lag, 'record')}; ${conditionOf(described)}`;
  }

  /** The groups that consume nothing now, which often explains why records are missing. */
  idleGroups(): string[] {
    const shards = this.#brokers.mainSide().flatMap((broker) => [...coordinatorOn(broker).shards()]);
    return shards
      .flatMap((shard) => (shard.availability() === ErrorCode.NONE ? shard.list() : []))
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
    await this.#members(group);
    (await this.coordinator(group)).shard.rebalance(group);
  }

  async expireSession(group: string, clientId: string | undefined): Promise<void> {
    const all = await this.#members(group);
    const members = all.filter((member) => member.clientId === (clientId ?? member.clientId));
    if (members.length === 0) {
      const known = [...new Set(all.map((member) => member.clientId))].join(', ');
      throw new Error(`${group} has no member with the client id ${clientId}, only ${known}`);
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

  async #members(group: string): Promise<DescribedGroup['members']> {
    const { members } = await describeGroup(this.#client, group);
    if (members.length === 0) throw new Error(`${group} has no members. Call waitForGroup first`);
    return members;
  }
}

function coordinatorOn({ coordinators }: Assembly): GroupCoordinator {
  return coordinators.find((each) => each instanceof GroupCoordinator)!;
}

function conditionOf({ group, state, members }: { group: string; state: string; members: { length: number } }): string {
  if (members.length === 0) return `${group} has no members`;
  return state === 'Stable' ? `${group} has ${counted(members.length, 'member')}` : `${group} is rebalancing`;
}
