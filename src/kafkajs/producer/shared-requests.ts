/**
 * The bug: each send is a request of its own, and an idempotent producer allows one request for each broker. Its retry
 * also skips the brokers that have responded, although leaders have moved.
 *
 * Here the calls that arrive during a request share the next one, and each partition is retried by itself.
 */
import type { ProducerBatch, RecordMetadata } from 'kafkajs';
import { produceApi } from '../../kafka-protocol/messages/produce.ts';
import { entryOf } from '../../std/entry-of.ts';
import { groupBy } from '../../std/group-by.ts';
import type { Broker } from '../internals.ts';
import { type Attempt, PartitionSends, type ProducerKind, SHARED_BYTES_MAX } from './partition-sends.ts';
import { Partitioning } from './partitioning.ts';
import type { ProducerKit } from './producer-kit.ts';
import { clearTimeout, nowMs, setImmediate, setTimeout } from './real-time.ts';
import { type Part, SendCall } from './send-call.ts';
import { type Leader, type Lookup, type Topic, TopicLeaders } from './topic-leaders.ts';

const TICK_MS = 20;
/** A partition may have another leader if a response takes longer. */
const LATE_MS = 500;
/** The partitioner avoids a partition without a leader, so no send would notice its return. */
const OFFLINE_RECHECK_MS = 3000;
/** The rest of a backlog waits here, where it cannot time out. */
const BURST_BYTES = 4 * SHARED_BYTES_MAX;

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
  /** The start times of the requests in flight, by the name of their broker. */
  readonly #inFlight = new Map<string, number[]>();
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
    for (const sends of this.#active) if (lookup.has(sends.topic)) sends.lookedUp(lookup.get(sends.topic));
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
    const ready: PartitionSends[] = [];
    const newcomers: PartitionSends[] = [];
    for (const sends of this.#active) {
      if (this.#inAdmission.has(sends)) continue;
      const { outbox, leader, topic } = sends;
      outbox.review(atMs);
      if (outbox.isEmpty) {
        this.#active.delete(sends);
        continue;
      }
      if (this.#mayHaveMoved(topic, leader, atMs)) doubtful.add(topic);
      if (leader === undefined || !this.#canSend(sends, leader, atMs)) continue;
      if (this.#admission.isAdmitted(sends)) ready.push(sends);
      else newcomers.push(sends);
    }
    for (const request of requestsOf(this.#begin(ready))) void this.#request(request);
    if (newcomers.length > 0) void this.#admit(newcomers);
    this.#leaders.refresh([...doubtful]);
    this.#rest();
  }

  /** A partition that gets its turn goes to the back. */
  #begin(ready: readonly PartitionSends[]): Attempt[] {
    const bytesByBroker = new Map<string, number>();
    return ready.flatMap((sends) => {
      const leader = sends.leader!;
      const bytes = bytesByBroker.get(leader.name) ?? 0;
      if (bytes >= BURST_BYTES) return [];
      const attempt = sends.begin(leader);
      bytesByBroker.set(leader.name, bytes + attempt.batch.sizeBytes);
      this.#active.delete(sends);
      this.#active.add(sends);
      return attempt;
    });
  }

  #mayHaveMoved({ learnedMs, hasOffline }: Topic, leader: Leader | undefined, atMs: number): boolean {
    if (leader === undefined || (hasOffline && atMs - learnedMs > OFFLINE_RECHECK_MS)) return true;
    return atMs - (this.#inFlight.get(leader.name)?.[0] ?? atMs) > LATE_MS;
  }

  /**
   * A busy broker gets nothing more, because fewer and larger requests are faster. A former leader is awaited until it
   * is late.
   */
  #canSend({ attempt }: PartitionSends, leader: Leader, atMs: number): boolean {
    if (attempt && (attempt.leader.name === leader.name || atMs - attempt.startMs < LATE_MS)) return false;
    return !this.#inFlight.get(leader.name)?.length;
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

  async #request(attempts: readonly Attempt[]): Promise<void> {
    const { leader, startMs } = attempts[0]!;
    const starts = entryOf(this.#inFlight, leader.name, () => []);
    starts.push(startMs);
    const encoded = new Map<Attempt, Uint8Array>();
    const encode = (attempt: Attempt): Promise<unknown> =>
      attempt.batch.bytes.then(
        (bytes) => encoded.set(attempt, bytes),
        (error: Error) => attempt.sends.failed(attempt, error),
      );
    await Promise.all(attempts.map(encode));
    try {
      await this.#kit.links.use(leader, (broker) => this.#produce(broker, encoded));
    } catch (error) {
      for (const attempt of attempts) attempt.sends.failed(attempt, error as Error);
    }
    starts.splice(starts.indexOf(startMs), 1);
    this.#wake();
  }

  async #produce(broker: Broker, encoded: ReadonlyMap<Attempt, Uint8Array>): Promise<void> {
    // Some may have gone to another leader while this one was connecting.
    const attempts = [...encoded.keys()].filter((attempt) => attempt === attempt.sends.attempt);
    if (attempts.length === 0) return;
    const { acks, timeoutMs } = attempts[0]!.batch.call;
    const topicData = Array.from(
      groupBy(attempts, ({ sends }) => sends.topic.name),
      ([name, ofTopic]) => ({
        name,
        partitionData: ofTopic.map((attempt) => ({ index: attempt.sends.partition, records: encoded.get(attempt)! })),
      }),
    );
    for (const attempt of attempts) attempt.sends.sent(attempt);
    const body = { transactionalId: this.#admission.transactionalId, acks, timeoutMs, topicData };
    const response = await this.#kit.links.send(broker, produceApi, body);
    const byTopic = new Map(response.responses.map((each) => [each.name, each.partitionResponses]));
    for (const attempt of attempts) {
      const { topic, partition } = attempt.sends;
      const result = byTopic.get(topic.name)?.find(({ index }) => index === partition);
      if (result === undefined)
        throw new this.#kit.errors.KafkaJSError(`The response lacks ${topic.name}-${partition}`);
      attempt.sends.responded(attempt, result);
    }
  }
}

function requestsOf(attempts: readonly Attempt[]): Attempt[][] {
  const requests: { readonly attempts: Attempt[]; sizeBytes: number }[] = [];
  for (const attempt of attempts) {
    const { leader, batch } = attempt;
    const open = requests.findLast(
      ({ attempts: [first] }) =>
        first!.leader.name === leader.name && first!.batch.call.canShareRequestWith(batch.call),
    );
    if (open === undefined || open.sizeBytes + batch.sizeBytes > SHARED_BYTES_MAX) {
      requests.push({ attempts: [attempt], sizeBytes: batch.sizeBytes });
    } else {
      open.attempts.push(attempt);
      open.sizeBytes += batch.sizeBytes;
    }
  }
  return requests.map((request) => request.attempts);
}
