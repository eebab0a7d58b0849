/** A KIP-848 consumer that behaves like Java's: it sends what has changed, and everything after an error. */
import { ErrorCode } from '../../../src/kafka-protocol/error-codes.ts';
import { consumerGroupHeartbeatApi } from '../../../src/kafka-protocol/messages/consumer-group-heartbeat.ts';
import { nameOfCode } from '../../chaos/clients/outcome.ts';
import type { VirtualClient } from '../cluster/virtual-client.ts';
import { type MemberStage, ModelMember, RETRIED } from './model-member.ts';
import { keyOf } from './ownership-ledger.ts';

export interface Subscription {
  readonly names: readonly string[];
  readonly regex: string;
  readonly assignor: string | null;
}

const OUT: readonly number[] = [ErrorCode.UNKNOWN_MEMBER_ID, ErrorCode.FENCED_MEMBER_EPOCH];
const LEAVE_ATTEMPTS = 3;

export class ModelConsumer extends ModelMember {
  /** The coordinator has confirmed that it left. */
  hasLeft = false;
  /** An earlier holder of its instance id may still be in the group. */
  mayFindInstanceHeld = false;
  #subscription: Subscription;
  #sendsAll = true;
  #reported = '';
  #revoking: string[] = [];
  #revokedAtMs = 0;

  constructor(stage: MemberStage, client: VirtualClient, name: string, instanceId: string | null, to: Subscription) {
    super(stage, client, name, instanceId);
    this.memberId = name;
    this.#subscription = to;
  }

  subscribe(subscription: Subscription): void {
    this.#subscription = subscription;
    this.#sendsAll = true;
  }

  subscribesTo(topic: string): boolean {
    const { names, regex } = this.#subscription;
    return names.includes(topic) || (regex !== '' && new RegExp(`^(?:${regex})$`).test(topic));
  }

  protected async round(): Promise<void> {
    await this.#heartbeat();
    if (this.#revoking.length === 0 || this.nowMs < this.#revokedAtMs) return;
    await this.work();
    this.drop(this.#revoking.splice(0));
    await this.#heartbeat();
  }

  async #heartbeat(): Promise<void> {
    const { names, regex, assignor } = this.#subscription;
    const { partitions, nowMs: sentMs } = this;
    const sendsAll = this.#sendsAll;
    const owned = [...Map.groupBy([...this.owned.values()], ({ topicId }) => topicId)].map(([topicId, each]) => ({
      topicId,
      partitions: each.map(({ partition }) => partition),
    }));
    this.#sendsAll = false;
    const answer = await this.ask(consumerGroupHeartbeatApi, 1, {
      ...this.#identity(this.epoch),
      ...(sendsAll && {
        rebalanceTimeoutMs: this.stage.rebalanceTimeoutMs,
        subscribedTopicNames: names,
        subscribedTopicRegex: regex,
        serverAssignor: assignor,
      }),
      topicPartitions: sendsAll || partitions.join() !== this.#reported ? owned : null,
    });
    if (answer?.errorCode !== ErrorCode.NONE) return this.#failed(answer?.errorCode);
    if (answer.memberEpoch < this.epoch) this.stage.fail(`${this.name} goes back to epoch ${answer.memberEpoch}`);
    this.heard(sentMs);
    // The request that confirms a revocation may only have been answered with a repeat of an earlier response.
    if (this.#revoking.length === 0 && (answer.memberEpoch > this.epoch || this.#reported === partitions.join())) {
      this.setAsked(false);
    }
    this.#reported = partitions.join();
    this.epoch = answer.memberEpoch;
    if (answer.assignment === null) return;
    const wanted = answer.assignment.topicPartitions.flatMap(({ topicId, partitions }) =>
      partitions.map((partition) => ({ topicId, partition })),
    );
    const keys = new Set(wanted.map(({ topicId, partition }) => keyOf(topicId, partition)));
    const wasRevoking = this.#revoking.length > 0;
    this.#revoking = partitions.filter((key) => !keys.has(key));
    this.take(wanted);
    if (this.#revoking.length === 0 || wasRevoking) return;
    this.setAsked(true);
    const { random } = this.client.options;
    const slowMs = this.misbehaves() ? 1.5 * this.stage.rebalanceTimeoutMs : 2 * this.stage.heartbeatIntervalMs;
    this.#revokedAtMs = this.nowMs + random.pick([0, random.next() * slowMs]);
  }

  #failed(code: number | undefined): void {
    this.#sendsAll = true;
    if (code === undefined) return;
    const held = this.mayFindInstanceHeld ? [ErrorCode.UNRELEASED_INSTANCE_ID] : [];
    this.expectCode('ConsumerGroupHeartbeat', code, [...RETRIED, ...OUT, ...held]);
    if (!OUT.includes(code)) return;
    if (!this.mayBeRemoved) this.stage.fail(`${this.name} did everything in time, and gets ${nameOfCode(code)}`);
    this.loseAll(code);
    this.#revoking = [];
  }

  protected async leave(): Promise<void> {
    const body = this.#identity(this.instanceId === null ? -1 : -2);
    for (let attempt = 0; attempt < LEAVE_ATTEMPTS && !this.hasLeft; attempt++) {
      const code = (await this.ask(consumerGroupHeartbeatApi, 1, body))?.errorCode;
      if (code === undefined) continue;
      this.expectCode('A leave', code, [ErrorCode.NONE, ...RETRIED, ...OUT, ErrorCode.FENCED_INSTANCE_ID]);
      this.hasLeft = code === ErrorCode.NONE;
    }
  }

  #identity(memberEpoch: number): {
    groupId: string;
    memberId: string;
    memberEpoch: number;
    instanceId: string | null;
  } {
    return { groupId: this.stage.group, memberId: this.memberId, memberEpoch, instanceId: this.instanceId };
  }
}
