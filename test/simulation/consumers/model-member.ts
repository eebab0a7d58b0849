/** What consumers of both protocols do: they own partitions, commit offsets, and keep track of their own lapses. */
import type { MetadataImage } from '../../../src/broker/cluster/metadata/metadata-image.ts';
import type { AnyApi, DecodedResponseOf, EncodableRequestOf } from '../../../src/kafka-protocol/api.ts';
import { ErrorCode } from '../../../src/kafka-protocol/error-codes.ts';
import { offsetCommitApi } from '../../../src/kafka-protocol/messages/offset-commit.ts';
import { offsetFetchApi } from '../../../src/kafka-protocol/messages/offset-fetch.ts';
import { nameOfCode } from '../../chaos/clients/outcome.ts';
import { RoutedConnection, type VirtualClient } from '../cluster/virtual-client.ts';
import { keyOf, type Owner, type OwnershipLedger } from './ownership-ledger.ts';

export interface MemberStage {
  readonly group: string;
  readonly ledger: OwnershipLedger;
  readonly sessionTimeoutMs: number;
  readonly rebalanceTimeoutMs: number;
  readonly heartbeatIntervalMs: number;
  /** The chance of each kind of misbehaviour per round: a lost response, a slow revocation, a long pause. */
  readonly mischief: () => number;
  /** Codes that the cluster may give for now, such as before an upgrade or before the ACLs exist. */
  readonly toleratedCodes: readonly number[];
  readonly mayExpireOffsets: boolean;
  image(): MetadataImage | undefined;
  fail(what: string): void;
  log(line: string): void;
}

export interface OwnedPartition {
  readonly topicId: string;
  readonly partition: number;
}

interface Tenure extends OwnedPartition {
  offset: number;
  hasRead: boolean;
}

export type Ending = 'leave' | 'crash';

export const RETRIED: readonly number[] = [
  ErrorCode.NOT_COORDINATOR,
  ErrorCode.COORDINATOR_NOT_AVAILABLE,
  ErrorCode.COORDINATOR_LOAD_IN_PROGRESS,
];
const OFFSET_CODES: readonly number[] = [
  ...RETRIED,
  ErrorCode.NONE,
  ErrorCode.UNKNOWN_MEMBER_ID,
  ErrorCode.STALE_MEMBER_EPOCH,
  ErrorCode.ILLEGAL_GENERATION,
  ErrorCode.REBALANCE_IN_PROGRESS,
  ErrorCode.FENCED_INSTANCE_ID,
  ErrorCode.UNKNOWN_TOPIC_ID,
  ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
];
/** Brokers' clocks drift, and a deposed coordinator still answers for a while. */
const SAFE_SHARE = 0.25;

export abstract class ModelMember implements Owner {
  readonly name: string;
  readonly instanceId: string | null;
  /** How often it lost its partitions without a chance to commit. */
  losses = 0;
  protected readonly stage: MemberStage;
  protected readonly client: VirtualClient;
  protected readonly owned = new Map<string, Tenure>();
  protected memberId = '';
  protected epoch = 0;
  protected ending: Ending | undefined;
  readonly #coordinator: RoutedConnection;
  #ended: Promise<void> = Promise.resolve();
  /** When the last successful heartbeat was sent. */
  #heardMs: number;
  #askedMs: number | undefined;
  #excusedUntilMs = 0;

  constructor(stage: MemberStage, client: VirtualClient, name: string, instanceId: string | null) {
    this.stage = stage;
    this.client = client;
    this.name = name;
    this.instanceId = instanceId;
    this.#coordinator = RoutedConnection.toCoordinator(client, stage.group);
    this.#heardMs = this.nowMs;
  }

  abstract subscribesTo(topic: string): boolean;
  protected abstract round(): Promise<void>;
  protected abstract leave(): Promise<void>;

  get partitions(): string[] {
    return [...this.owned.keys()];
  }

  get mayBeRemoved(): boolean {
    const { sessionTimeoutMs, rebalanceTimeoutMs } = this.stage;
    const isSilent = this.nowMs - this.#heardMs > SAFE_SHARE * sessionTimeoutMs;
    const isSlow = this.nowMs - (this.#askedMs ?? this.nowMs) > SAFE_SHARE * rebalanceTimeoutMs;
    // The removal may be applied long after it was decided.
    if (isSilent || isSlow) this.#excusedUntilMs = this.nowMs + sessionTimeoutMs / 2;
    return this.nowMs < this.#excusedUntilMs;
  }

  start(failed: (error: unknown) => void): this {
    this.#ended = this.#run().catch(failed);
    return this;
  }

  stop(ending: Ending): Promise<void> {
    this.ending ??= ending;
    return this.#ended;
  }

  async #run(): Promise<void> {
    const { sessionTimeoutMs, heartbeatIntervalMs } = this.stage;
    while (this.ending === undefined) {
      await this.round();
      if (this.misbehaves(0.1)) await this.client.sleep(this.client.options.random.next() * 1.5 * sessionTimeoutMs);
      await this.work();
      await this.client.sleep(heartbeatIntervalMs * Math.min(this.client.options.tempo.scale, 4));
    }
    this.drop(this.partitions);
    if (this.ending === 'leave') await this.leave();
    this.#coordinator.close();
    this.client.close();
  }

  protected get nowMs(): number {
    return this.client.options.time.now;
  }

  protected misbehaves(weight = 1): boolean {
    return this.client.options.random.chance(weight * this.stage.mischief());
  }

  /** Undefined if the outcome is unknown. */
  protected async ask<A extends AnyApi>(
    api: A,
    version: number,
    body: EncodableRequestOf<A>,
    timeoutMs = this.client.options.requestTimeoutMs,
  ): Promise<DecodedResponseOf<A> | undefined> {
    const connection = await this.#coordinator.get();
    const response = await connection?.request(api, version, body, timeoutMs).catch(() => undefined);
    if (response !== undefined && !this.misbehaves()) return response;
    this.#coordinator.lose();
    return undefined;
  }

  /** Fails the run on a code that would end a real consumer. */
  protected expectCode(request: string, code: number, survived: readonly number[]): void {
    if (RETRIED.includes(code)) this.#coordinator.lose();
    if (survived.includes(code) || this.stage.toleratedCodes.includes(code)) return;
    this.stage.fail(`${request} of ${this.name} is answered with ${nameOfCode(code)}, which stops clients`);
  }

  protected heard(sentMs: number): void {
    const wasDoubtful = this.mayBeRemoved;
    this.#heardMs = sentMs;
    if (wasDoubtful) for (const key of this.owned.keys()) this.stage.ledger.confirm(key, this);
  }

  /** Starts or ends the time in which the coordinator waits for this member. */
  protected setAsked(isAsked: boolean): void {
    void this.mayBeRemoved;
    this.#askedMs = isAsked ? (this.#askedMs ?? this.#heardMs) : undefined;
  }

  protected take(partitions: readonly OwnedPartition[]): void {
    for (const { topicId, partition } of partitions) {
      const key = keyOf(topicId, partition);
      if (this.owned.has(key)) continue;
      this.stage.log(`${this.name} takes ${key} in epoch ${this.epoch}`);
      this.owned.set(key, { topicId, partition, offset: this.stage.ledger.take(key, this), hasRead: false });
    }
  }

  protected drop(keys: readonly string[]): void {
    for (const key of keys) {
      this.stage.log(`${this.name} drops ${key}`);
      this.owned.delete(key);
      this.stage.ledger.release(key, this);
    }
  }

  protected loseAll(code: number): void {
    this.stage.log(`${this.name} is out in epoch ${this.epoch}: ${nameOfCode(code)}`);
    this.losses += Number(this.owned.size > 0);
    this.drop(this.partitions);
    this.setAsked(false);
    this.epoch = 0;
  }

  /** Reads or commits the offset of one partition. */
  protected async work(): Promise<void> {
    if (this.owned.size === 0 || this.epoch === 0) return;
    const tenure = this.client.options.random.pick([...this.owned.values()]);
    await (tenure.hasRead ? this.#commit(tenure) : this.#read(tenure));
  }

  async #read(tenure: Tenure): Promise<void> {
    const { topicId, partition } = tenure;
    const { group: groupId, ledger, mayExpireOffsets } = this.stage;
    const check = ledger.beginRead(keyOf(topicId, partition), mayExpireOffsets);
    const topics = [{ topicId, partitionIndexes: [partition] }];
    const groups = [{ groupId, memberId: this.memberId, memberEpoch: this.epoch, topics }];
    const answer = (await this.ask(offsetFetchApi, 10, { groups }))?.groups[0];
    if (answer === undefined) return;
    const found = answer.topics[0]?.partitions[0];
    const code = answer.errorCode || found!.errorCode;
    this.expectCode('OffsetFetch', code, OFFSET_CODES);
    if (code !== ErrorCode.NONE) return;
    check(found!.committedOffset);
    tenure.hasRead = true;
  }

  async #commit(tenure: Tenure): Promise<void> {
    const { topicId, partition } = tenure;
    const committedOffset = ++tenure.offset;
    const answer = await this.ask(offsetCommitApi, 10, {
      groupId: this.stage.group,
      generationIdOrMemberEpoch: this.epoch,
      memberId: this.memberId,
      groupInstanceId: this.instanceId,
      topics: [{ topicId, partitions: [{ partitionIndex: partition, committedOffset, committedMetadata: null }] }],
    });
    const code = answer?.topics[0]?.partitions[0]?.errorCode;
    if (code === undefined || (code === ErrorCode.GROUP_ID_NOT_FOUND && this.mayBeRemoved)) return;
    this.expectCode('OffsetCommit', code, OFFSET_CODES);
    if (code === ErrorCode.NONE) this.stage.ledger.acknowledged(keyOf(topicId, partition), committedOffset);
  }
}
