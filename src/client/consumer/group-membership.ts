/** The requests of one member of a consumer group, in the classic protocol with eager rebalances. */
import {
  consumerProtocolAssignment,
  consumerProtocolSubscription,
  encodeVersioned,
  readSubscribedTopics,
} from '../../kafka-protocol/coordinator-records.ts';
import { ErrorCode, isRetriable } from '../../kafka-protocol/error-codes.ts';
import { heartbeatApi } from '../../kafka-protocol/messages/heartbeat.ts';
import { joinGroupApi } from '../../kafka-protocol/messages/join-group.ts';
import { leaveGroupApi } from '../../kafka-protocol/messages/leave-group.ts';
import { syncGroupApi } from '../../kafka-protocol/messages/sync-group.ts';
import { type CommittedOffset, commitOffsets, NOT_IN_GENERATION } from '../admin/group-positions.ts';
import { assignedPartitions, describeGroup } from '../admin/groups.ts';
import type { KafkaClient } from '../kafka-client.ts';
import { expectNone } from '../request-error.ts';
import { perTopic, type TopicPartition } from '../topic-partition.ts';
import { ASSIGNORS } from './assignors.ts';

const SESSION_TIMEOUT_MS = 30_000;
const REBALANCE_TIMEOUT_MS = 60_000;
/** A rebalance waits for the slowest member, and Java's consumers may take five minutes. */
const JOIN_WAIT_MS = 300_000;
const userData = new Uint8Array();

const codeOf = ({ errorCode }: { readonly errorCode: number }): number => errorCode;

export class GroupMembership {
  readonly #client: KafkaClient;
  readonly #topics: readonly string[];
  readonly #identity: { readonly groupId: string; memberId: string; generationId: number };
  /** The partition counts that this member distributed. Empty unless it leads the group. */
  #distributed: ReadonlyMap<string, number> = new Map();

  constructor(client: KafkaClient, groupId: string, topics: readonly string[]) {
    this.#client = client;
    this.#topics = topics;
    this.#identity = { groupId, memberId: '', generationId: -1 };
  }

  /** Joins the next generation, and returns this member's partitions. Rejects when `signal` aborts. */
  async join(signal: AbortSignal): Promise<TopicPartition[]> {
    // A pending join blocks its connection, and would keep the member from leaving.
    const joiner = this.#client.fork();
    const close = (): void => joiner.close();
    signal.addEventListener('abort', close);
    try {
      for (;;) {
        const partitions = await this.#tryJoin(joiner);
        // A kafkajs leader assigns its own topics, whatever a member subscribes to.
        if (partitions !== undefined) return partitions.filter(({ topic }) => this.#topics.includes(topic));
      }
    } finally {
      signal.removeEventListener('abort', close);
      close();
    }
  }

  /** False if the member must join again, because the group rebalances or a topic has more partitions. */
  async heartbeat(): Promise<boolean> {
    const body = this.#identity;
    if (!this.#accepts(await this.#client.askCoordinator(body.groupId, { api: heartbeatApi, body, codeOf })))
      return false;
    const counts = await this.#partitionCounts([...this.#distributed.keys()]);
    return [...counts].every(([topic, count]) => count <= this.#distributed.get(topic)!);
  }

  commit(offsets: readonly CommittedOffset[]): Promise<void> {
    return commitOffsets(this.#client, this.#identity.groupId, offsets, this.#identity);
  }

  /** Never fails, because the session expires anyway. */
  async leave(): Promise<void> {
    const { groupId, memberId } = this.#identity;
    if (memberId === '') return;
    const request = { api: leaveGroupApi, body: { groupId, memberId }, maxVersion: 2, codeOf };
    await this.#client.askCoordinator(groupId, request).catch(() => undefined);
  }

  async #tryJoin(joiner: KafkaClient): Promise<TopicPartition[] | undefined> {
    const { groupId, memberId } = this.#identity;
    const metadata = encodeVersioned(consumerProtocolSubscription, { topics: this.#topics, userData }, 0);
    const joined = await joiner.askCoordinator(groupId, {
      api: joinGroupApi,
      body: {
        groupId,
        memberId,
        sessionTimeoutMs: SESSION_TIMEOUT_MS,
        rebalanceTimeoutMs: REBALANCE_TIMEOUT_MS,
        protocolType: 'consumer',
        protocols: Object.keys(ASSIGNORS).map((name) => ({ name, metadata })),
      },
      waitMs: memberId === '' ? 0 : JOIN_WAIT_MS,
      codeOf,
    });
    if (joined.errorCode === ErrorCode.INCONSISTENT_GROUP_PROTOCOL)
      expectNone(`Group ${groupId}`, joined.errorCode, await this.#whyForeign());
    this.#identity.memberId = joined.memberId || memberId;
    if (joined.errorCode === ErrorCode.MEMBER_ID_REQUIRED || !this.#accepts(joined)) return undefined;
    this.#identity.generationId = joined.generationId;
    const synced = await joiner.askCoordinator(groupId, {
      api: syncGroupApi,
      body: { ...this.#identity, assignments: await this.#assign(joined.protocolName!, joined.members) },
      maxVersion: 4,
      waitMs: SESSION_TIMEOUT_MS,
      codeOf,
    });
    return this.#accepts(synced) ? assignedPartitions(synced.assignment) : undefined;
  }

  /** Only the leader is told of any members. */
  async #assign(
    protocol: string,
    members: readonly { readonly memberId: string; readonly metadata: Uint8Array }[],
  ): Promise<{ memberId: string; assignment: Uint8Array }[]> {
    const subscribers = members.map(({ memberId, metadata }) => ({ memberId, topics: readSubscribedTopics(metadata) }));
    this.#distributed = await this.#partitionCounts([...new Set(subscribers.flatMap(({ topics }) => topics))]);
    const all = ASSIGNORS[protocol]!(subscribers, this.#distributed);
    return members.map(({ memberId }) => {
      const own = all.filter((each) => each.memberId === memberId);
      const topics = perTopic(own, ({ partition }) => partition).map((each) => ({ ...each, topic: each.name }));
      const assignment = encodeVersioned(consumerProtocolAssignment, { assignedPartitions: topics, userData }, 0);
      return { memberId, assignment };
    });
  }

  async #partitionCounts(names: readonly string[]): Promise<Map<string, number>> {
    const topics = names.length === 0 ? [] : (await this.#client.metadata(names)).topics;
    // A leader that may not see another member's topic would leave that topic without a consumer.
    for (const { name, errorCode } of topics) if (!isRetriable(errorCode)) expectNone(`Topic ${name}`, errorCode);
    return new Map(topics.map(({ name, partitions }) => [name!, partitions.length]));
  }

  async #whyForeign(): Promise<string> {
    const { type } = await describeGroup(this.#client, this.#identity.groupId);
    return type === 'share'
      ? 'it is a share group, which only workers can join. Use another group, or none'
      : 'its members assign partitions neither by range nor round-robin';
  }

  /** False if the member must join again. Throws for other errors. */
  #accepts({ errorCode }: { readonly errorCode: number }): boolean {
    if (errorCode === ErrorCode.UNKNOWN_MEMBER_ID) this.#identity.memberId = '';
    if (NOT_IN_GENERATION.has(errorCode)) return false;
    expectNone(`Group ${this.#identity.groupId}`, errorCode);
    return true;
  }
}
