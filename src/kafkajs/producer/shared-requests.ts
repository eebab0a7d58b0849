/**
 * The bug: each send is a request of its own, and an idempotent producer allows one request for each broker. Its retry
 * also skips the brokers that have responded, although leaders have moved.
 *
 * Here the calls that arrive during a request share the next one, and each partition is retried by itself.
 */
import type { ProducerBatch, RecordMetadata } from 'kafkajs';
import { entryOf } from '../../std/entry-of.ts';
import { Lane } from './lane.ts';
import { PartitionSends, type ProducerKind } from './partition-sends.ts';
import { Partitioning } from './partitioning.ts';
import { ProduceRequest } from './produce-request.ts';
import type { ProducerKit } from './producer-kit.ts';
import { clearTimeout, nowMs, setImmediate, setTimeout } from './real-time.ts';
import { type Part, SendCall } from './send-call.ts';
import { type Leader, type Lookup, type Topic, TopicLeaders } from './topic-leaders.ts';

const TICK_MS = 10;
/** A partition may have another leader if a response takes longer. */
const LATE_MS = 500;
/** The partitioner avoids a partition without a leader, so no send would notice its return. */
const OFFLINE_RECHECK_MS = 3000;

/** Gives partitions their producer id, and adds them to the transaction. */
export interface Admission {
  readonly kind: ProducerKind;
  readonly transactionalId: string | null;
  isAdmitted(sends: PartitionSends): boolean;
  /** Never rejects. It fails the calls of a partition that it cannot admit. */
  admit(partitions: readonly PartitionSends[]): Promise<void>;
}

export class SharedRequests {
  readonly #kit: ProducerKit;
  readonly #admission: Admission;
  readonly #leaders: TopicLeaders;
  readonly #partitioning: Partitioning;
  readonly #partitions = new Map<Topic, Map<number, PartitionSends>>();
  /** The partitions with waiting records. */
  readonly #active = new Set<PartitionSends>();
  readonly #inAdmission = new Set<PartitionSends>();
  /** By the name of their broker. */
  readonly #lanes = new Map<string, Lane>();
  #onIdle: (() => void)[] = [];
  #isAwake = false;
  #timer: NodeJS.Timeout | undefined;

  constructor(kit: ProducerKit, admission: Admission) {
    this.#kit = kit;
    this.#admission = admission;
    this.#leaders = new TopicLeaders(kit, (lookup) => this.#lookedUp(lookup));
    this.#partitioning = new Partitioning(kit, this.#leaders, (topic, partition, part) =>
      this.#add(topic, partition, part),
    );
  }

  /** Throws if the arguments are invalid. */
  send(request: ProducerBatch): Promise<RecordMetadata[]> {
    const call = new SendCall(request, this.#kit);
    this.#partitioning.add(call, request.topicMessages ?? []);
    this.#wake();
    return call.result;
  }

  /** Resolves when all calls have ended, and no batch of theirs is awaited. */
  idle(): Promise<void> {
    this.#wake();
    return new Promise((resolve) => this.#onIdle.push(resolve));
  }

  /** Fails all calls. Requests that are under way may still be stored. */
  cancel(error: Error): void {
    this.#partitioning.cancel(error);
    for (const sends of this.#active) sends.cancel(error);
    this.#wake();
  }

  forgetMetadata(): void {
    this.#leaders.forgetAll();
  }

  #add(topic: Topic, partition: number, part: Part): void {
    const ofTopic = entryOf(this.#partitions, topic, () => new Map<number, PartitionSends>());
    const sends = entryOf(
      ofTopic,
      partition,
      () => new PartitionSends(this.#kit, this.#admission.kind, topic, partition),
    );
    sends.outbox.add(part);
    this.#active.add(sends);
  }

  #lookedUp(lookup: Lookup): void {
    for (const sends of [...this.#active])
      if (lookup.has(sends.topic)) sends.lookedUp(lookup.get(sends.topic), this.#partitioning);
    this.#partitioning.lookedUp(lookup);
    this.#wake();
  }

  /** The calls of one turn of the event loop share a request. */
  #wake(): void {
    if (this.#isAwake) return;
    this.#isAwake = true;
    this.#kit.detach(() => setImmediate(() => this.#advance()));
  }

  #advance(): void {
    this.#isAwake = false;
    const atMs = nowMs();
    const doubtful = new Set(this.#partitioning.awaitedTopics);
    const ready: { sends: PartitionSends; leader: Leader }[] = [];
    const newcomers: PartitionSends[] = [];
    for (const sends of this.#active) {
      if (this.#inAdmission.has(sends)) continue;
      const { leader, topic } = sends;
      sends.review(atMs);
      if (sends.isIdle) {
        this.#active.delete(sends);
        continue;
      }
      if (this.#mayHaveMoved(topic, leader, atMs)) doubtful.add(topic);
      if (leader === undefined || !this.#canSend(sends, leader, atMs)) continue;
      if (this.#admission.isAdmitted(sends)) ready.push({ sends, leader });
      else newcomers.push(sends);
    }
    for (const ofBroker of Map.groupBy(ready, ({ leader }) => leader.name).values())
      this.#sendTo(
        ofBroker[0]!.leader,
        ofBroker.map(({ sends }) => sends),
      );
    if (newcomers.length > 0) void this.#admit(newcomers);
    this.#leaders.refresh([...doubtful]);
    this.#rest();
  }

  /** Each round takes one batch of each partition. A partition that gets its turn goes to the back. */
  #sendTo(leader: Leader, ready: readonly PartitionSends[]): void {
    const lane = this.#laneTo(leader);
    for (let round = ready; round.length > 0 && lane.roomBytes > 0;) {
      const requests: ProduceRequest[] = [];
      for (const sends of round) {
        const attempt = lane.roomBytes > 0 ? sends.begin(leader, lane) : undefined;
        if (attempt === undefined) continue;
        const open = requests.findLast((request) => request.canTake(attempt));
        if (open === undefined) requests.push(new ProduceRequest(this.#kit, lane, attempt));
        else open.add(attempt);
        this.#active.delete(sends);
        this.#active.add(sends);
      }
      for (const request of requests) void request.send(this.#admission.transactionalId).then(() => this.#wake());
      round = round.filter((sends) => sends.canFollow(leader));
    }
  }

  #laneTo({ name }: Leader): Lane {
    return entryOf(this.#lanes, name, () => new Lane(this.#kit.links.limits.requestTimeoutMs));
  }

  #mayHaveMoved({ learnedMs, hasOffline }: Topic, leader: Leader | undefined, atMs: number): boolean {
    if (leader === undefined || (hasOffline && atMs - learnedMs > OFFLINE_RECHECK_MS)) return true;
    return atMs - (this.#laneTo(leader).oldestMs ?? atMs) > LATE_MS;
  }

  /**
   * Fewer and larger requests are faster, so a busy broker gets nothing more. Without sequences that holds only for a
   * tick on a near link, because kafkajs would not wait at all.
   * A former leader is awaited until it is late.
   */
  #canSend(sends: PartitionSends, leader: Leader, atMs: number): boolean {
    const attempt = sends.oldestAttempt;
    if (attempt?.leader.name === leader.name) {
      if (!sends.canFollow(leader)) return false;
    } else if (attempt && atMs - attempt.startMs < LATE_MS) return false;
    const { oldestMs, newestMs, isFar } = this.#laneTo(leader);
    if (oldestMs === undefined) return true;
    return this.#admission.kind === 'plain' && (isFar || sends.isHurried || atMs - newestMs >= TICK_MS);
  }

  #rest(): void {
    if (this.#active.size > 0 || !this.#partitioning.isIdle) {
      this.#timer = this.#timer?.refresh() ?? setTimeout(() => this.#wake(), TICK_MS);
      return;
    }
    clearTimeout(this.#timer);
    this.#timer = undefined;
    for (const resolve of this.#onIdle.splice(0)) resolve();
  }

  async #admit(partitions: readonly PartitionSends[]): Promise<void> {
    for (const sends of partitions) this.#inAdmission.add(sends);
    await this.#admission.admit(partitions);
    for (const sends of partitions) this.#inAdmission.delete(sends);
    this.#wake();
  }
}
