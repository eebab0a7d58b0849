/** A consumer of the classic protocol, eager or cooperative, that can also lead its group. */

import {
  consumerProtocolAssignment,
  consumerProtocolSubscription,
  decodeVersioned,
  encodeVersioned,
} from '../../../src/kafka-protocol/coordinator-records.ts';
import { ErrorCode } from '../../../src/kafka-protocol/error-codes.ts';
import { heartbeatApi } from '../../../src/kafka-protocol/messages/heartbeat.ts';
import { joinGroupApi } from '../../../src/kafka-protocol/messages/join-group.ts';
import { leaveGroupApi } from '../../../src/kafka-protocol/messages/leave-group.ts';
import { syncGroupApi } from '../../../src/kafka-protocol/messages/sync-group.ts';
import type { VirtualClient } from '../cluster/virtual-client.ts';
import { type MemberStage, ModelMember, RETRIED } from './model-member.ts';
import { keyOf } from './ownership-ledger.ts';

export interface ClassicOptions {
  readonly topics: readonly string[];
  readonly isCooperative: boolean;
}

type Joined = readonly { readonly memberId: string; readonly metadata: Uint8Array }[];

const OUT: readonly number[] = [ErrorCode.UNKNOWN_MEMBER_ID, ErrorCode.ILLEGAL_GENERATION];
const SURVIVED: readonly number[] = [ErrorCode.NONE, ErrorCode.REBALANCE_IN_PROGRESS, ...RETRIED, ...OUT];

export class ModelClassicConsumer extends ModelMember {
  readonly #options: ClassicOptions;
  #mustJoin = true;
  /** As the leader, the partitions that it has assigned. */
  #assigned: string | undefined;

  constructor(stage: MemberStage, client: VirtualClient, name: string, options: ClassicOptions) {
    super(stage, client, name, null);
    this.#options = options;
  }

  subscribesTo(topic: string): boolean {
    return this.#options.topics.includes(topic);
  }

  protected async round(): Promise<void> {
    if (!this.#mustJoin) await this.#heartbeat();
    if (this.#assigned !== undefined && this.#assigned !== JSON.stringify(this.#subscribed())) this.#mustJoin = true;
    if (this.#mustJoin) await this.#join();
  }

  async #heartbeat(): Promise<void> {
    const { nowMs: sentMs, memberId } = this;
    const body = { groupId: this.stage.group, generationId: this.epoch, memberId };
    const code = (await this.ask(heartbeatApi, 3, body))?.errorCode;
    if (code !== undefined) this.#noteCode('Heartbeat', code, sentMs);
  }

  async #join(): Promise<void> {
    const { group: groupId, sessionTimeoutMs, rebalanceTimeoutMs } = this.stage;
    const { topics, isCooperative } = this.#options;
    this.setAsked(true);
    if (!isCooperative) {
      await this.work();
      this.drop(this.partitions);
    }
    const ownedPartitions = [...this.owned.values()].map(({ topicId, partition }) => ({
      topic: this.stage.image()?.topicById(topicId)?.name ?? '',
      partitions: [partition],
    }));
    // No broker is running.
    if (ownedPartitions.some(({ topic }) => topic === '')) return;
    const metadata = encodeVersioned(consumerProtocolSubscription, { topics, ownedPartitions }, 3);
    const protocols = [{ name: isCooperative ? 'cooperative-sticky' : 'range', metadata }];
    const timeouts = { sessionTimeoutMs, rebalanceTimeoutMs };
    const patienceMs = 2 * rebalanceTimeoutMs;
    const join = { groupId, ...timeouts, memberId: this.memberId, protocolType: 'consumer', protocols };
    const joined = await this.ask(joinGroupApi, 5, join, patienceMs);
    if (joined === undefined) return;
    const { memberId, generationId, errorCode, leader, members } = joined;
    if (errorCode === ErrorCode.MEMBER_ID_REQUIRED) this.memberId = memberId;
    else if (errorCode !== ErrorCode.NONE) this.#noteCode('JoinGroup', errorCode, Number.NaN);
    if (errorCode !== ErrorCode.NONE) return;
    this.epoch = generationId;
    this.#assigned = undefined;
    const assignments = leader === memberId ? this.#assign(members) : [];
    const sentMs = this.nowMs;
    const synced = await this.ask(syncGroupApi, 3, { groupId, generationId, memberId, assignments }, patienceMs);
    if (synced === undefined) return;
    this.#noteCode('SyncGroup', synced.errorCode, sentMs);
    if (synced.errorCode === ErrorCode.NONE) await this.#adopt(synced.assignment);
  }

  async #adopt(assignment: Uint8Array): Promise<void> {
    const image = this.stage.image();
    if (image === undefined) return;
    const named =
      assignment.length === 0 ? [] : decodeVersioned(consumerProtocolAssignment, assignment).assignedPartitions;
    const wanted = named.flatMap(({ topic, partitions }) =>
      partitions.map((partition) => ({ topicId: image.topics.get(topic)?.topicId ?? '', partition })),
    );
    if (wanted.some(({ topicId }) => topicId === '')) return;
    const keys = new Set(wanted.map(({ topicId, partition }) => keyOf(topicId, partition)));
    const revoked = this.partitions.filter((key) => !keys.has(key));
    this.take(wanted);
    this.#mustJoin = revoked.length > 0;
    this.setAsked(this.#mustJoin);
    if (revoked.length === 0) return;
    await this.work();
    this.drop(revoked);
  }

  /** Round robin. A partition that another member still owns goes to nobody in this generation. */
  #assign(members: Joined): { memberId: string; assignment: Uint8Array }[] {
    const owners = new Map<string, string>();
    for (const { memberId, metadata } of members) {
      for (const { topic, partitions } of decodeVersioned(consumerProtocolSubscription, metadata).ownedPartitions) {
        for (const partition of partitions) owners.set(keyOf(topic, partition), memberId);
      }
    }
    const all = this.#subscribed();
    this.#assigned = JSON.stringify(all);
    const ids = members.map(({ memberId }) => memberId).sort();
    return ids.map((memberId, rank) => {
      const assignedPartitions = all
        .filter(
          ({ topic, partition }, at) =>
            at % ids.length === rank && (owners.get(keyOf(topic, partition)) ?? memberId) === memberId,
        )
        .map(({ topic, partition }) => ({ topic, partitions: [partition] }));
      return { memberId, assignment: encodeVersioned(consumerProtocolAssignment, { assignedPartitions }, 3) };
    });
  }

  #subscribed(): { topic: string; partition: number }[] {
    const image = this.stage.image();
    return this.#options.topics.flatMap((topic) =>
      (image?.topics.get(topic)?.partitions ?? []).map(({ partition }) => ({ topic, partition })),
    );
  }

  #noteCode(request: string, code: number, sentMs: number): void {
    this.expectCode(request, code, SURVIVED);
    if (code === ErrorCode.NONE) return this.heard(sentMs);
    if (code === ErrorCode.REBALANCE_IN_PROGRESS || OUT.includes(code)) this.#mustJoin = true;
    if (OUT.includes(code)) this.loseAll(code);
    if (code === ErrorCode.UNKNOWN_MEMBER_ID) this.memberId = '';
  }

  protected async leave(): Promise<void> {
    if (this.memberId !== '') await this.ask(leaveGroupApi, 2, { groupId: this.stage.group, memberId: this.memberId });
  }
}
