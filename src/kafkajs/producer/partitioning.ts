/**
 * The bug: kafkajs partitions a send again at each retry, so a record can be stored in two partitions or in none.
 * Here each record is partitioned once, and the calls for a topic keep their order while they wait for its metadata.
 */
import { AsyncResource } from 'node:async_hooks';
import type { Message, TopicMessages } from 'kafkajs';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { entryOf } from '../../std/entry-of.ts';
import { protocolError } from '../exchange.ts';
import type { ProducerKit } from './producer-kit.ts';
import { nowMs } from './real-time.ts';
import { isRetriable, type RetryBudget } from './retry-budget.ts';
import { type FixedRecord, fixedRecord, isAbandoned, type Part, type SendCall } from './send-call.ts';
import type { Lookup, Topic, TopicLeaders } from './topic-leaders.ts';

/** A much longer name could not be encoded, and would fail the lookup of other topics. */
const TOPIC_LENGTH_MAX = 1000;

/** A record without a partition. The partitioner gets the message. */
interface Draft {
  message: Message;
  readonly record: FixedRecord;
}

type Drafts = Map<Topic, Draft[]>;
type Groups = Map<number, FixedRecord[]>;

interface WaitingCall {
  readonly call: SendCall;
  readonly drafts: Drafts;
  readonly startMs: number;
  readonly context: AsyncResource;
  /** Exists once a lookup has failed. */
  budget?: RetryBudget;
}

type Deliver = (topic: Topic, partition: number, part: Part) => void;

export class Partitioning {
  readonly #kit: ProducerKit;
  readonly #leaders: TopicLeaders;
  readonly #deliver: Deliver;
  readonly #waiting = new Set<WaitingCall>();
  /** The latest waiting call of each topic. */
  #latest = new Map<Topic, WaitingCall>();

  constructor(kit: ProducerKit, leaders: TopicLeaders, deliver: Deliver) {
    this.#kit = kit;
    this.#leaders = leaders;
    this.#deliver = deliver;
  }

  get isIdle(): boolean {
    return this.#waiting.size === 0;
  }

  get awaitedTopics(): Iterable<Topic> {
    return this.#latest.keys();
  }

  /** Throws if a message is invalid. */
  add(call: SendCall, topicMessages: readonly TopicMessages[]): void {
    const [startMs, drafts] = [nowMs(), this.#draftsOf(topicMessages)];
    const topics = [...drafts.keys()];
    if (topics.every((topic) => this.#isFresh(topic, startMs) && !this.#latest.has(topic)))
      return this.#place(call, drafts, topics);
    const waiting = { call, drafts, startMs, context: new AsyncResource('KafkajsSend') };
    this.#waiting.add(waiting);
    for (const [topic, ofTopic] of drafts) {
      // A short `metadataMaxAge` is no reason to pause between lookups.
      if (!this.#latest.has(topic) && topic.learnedMs >= topic.askedMs) topic.pauseMs = 0;
      this.#latest.set(topic, waiting);
      for (const draft of ofTopic) draft.message = draft.record.message;
    }
  }

  lookedUp(lookup: Lookup): void {
    const blocked = new Map<Topic, WaitingCall>();
    for (const waiting of this.#waiting) {
      const { call, drafts, startMs, context } = waiting;
      this.#spendRetries(waiting, lookup);
      const ready = [...drafts.keys()].filter((topic) => this.#isFresh(topic, startMs) && !blocked.has(topic));
      // Nothing is sent while one of the call's topics is missing, unless that would hold up later calls.
      const isUrgent = (topic: Topic): boolean => waiting.budget !== undefined && this.#latest.get(topic) !== waiting;
      const topics = ready.length === drafts.size ? ready : ready.filter(isUrgent);
      if (!call.hasFailed) context.runInAsyncScope(() => this.#place(call, drafts, topics));
      if (call.hasFailed || drafts.size === 0) this.#waiting.delete(waiting);
      else for (const topic of drafts.keys()) blocked.set(topic, waiting);
    }
    for (const topic of this.#latest.keys()) if (!blocked.has(topic)) this.#leaders.forgetIfUnknown(topic);
    this.#latest = blocked;
  }

  /** Partitions these parts again, because their partition does not exist. */
  repeat(topic: Topic, parts: readonly Part[]): void {
    for (const part of parts) this.#move(topic, part, () => true);
  }

  /** Records that can be stored anywhere leave a partition without a leader, if the partitioner agrees. */
  avoid(topic: Topic, partition: number, parts: readonly Part[]): void {
    if (topic.leaders.size === 0) return;
    for (const part of parts)
      if (part.records.every(isKeyless)) this.#move(topic, part, (groups) => !groups.has(partition));
  }

  cancel(error: Error): void {
    for (const { call } of this.#waiting) call.fail(error);
    this.lookedUp(new Map());
  }

  #move(topic: Topic, part: Part, isBetter: (groups: Groups) => boolean): void {
    if (isAbandoned(part)) return;
    try {
      const drafts = part.records.map((record) => ({ message: record.message, record }));
      const groups = this.#groupsOf(topic, drafts);
      if (!isBetter(groups)) return;
      this.#deliverAll(topic, part.call, groups);
      part.call.withdraw(part);
    } catch (error) {
      part.call.fail(error as Error);
    }
  }

  #spendRetries(waiting: WaitingCall, lookup: Lookup): void {
    for (const topic of waiting.drafts.keys()) {
      const failure = lookup.get(topic);
      if (failure === undefined || this.#isFresh(topic, waiting.startMs)) continue;
      waiting.budget ??= this.#kit.newBudget();
      const error = isRetriable(failure.error) ? waiting.budget.spend(failure) : this.#finalError(failure.error);
      if (error !== undefined) waiting.call.fail(error);
    }
  }

  #finalError(cause: Error): Error {
    return new this.#kit.errors.KafkaJSNonRetriableError(cause, { cause });
  }

  #isFresh({ partitions, learnedMs }: Topic, startMs: number): boolean {
    return partitions.length > 0 && learnedMs > startMs - Math.max(0, this.#kit.metadataMaxAge);
  }

  #draftsOf(topicMessages: readonly TopicMessages[]): Drafts {
    const drafts: Drafts = new Map();
    const wallMs = Date.now();
    for (const { topic, messages } of topicMessages) {
      if (typeof topic !== 'string' || topic.length > TOPIC_LENGTH_MAX)
        throw this.#finalError(protocolError(this.#kit.load, ErrorCode.INVALID_TOPIC_EXCEPTION));
      const ofTopic = entryOf(drafts, this.#leaders.topic(topic), () => []);
      for (const message of messages) {
        const record = fixedRecord(message, wallMs);
        ofTopic.push({ message: hasUsualKey(message) ? message : record.message, record });
      }
    }
    return drafts;
  }

  #place(call: SendCall, drafts: Drafts, topics: readonly Topic[]): void {
    try {
      for (const topic of topics) {
        this.#deliverAll(topic, call, this.#groupsOf(topic, drafts.get(topic)!));
        drafts.delete(topic);
      }
      if (drafts.size === 0) call.seal();
    } catch (error) {
      call.fail(error as Error);
    }
  }

  #groupsOf(topic: Topic, drafts: readonly Draft[]): Groups {
    const groups: Groups = new Map();
    for (const { message, record } of drafts) entryOf(groups, this.#partitionOf(topic, message), () => []).push(record);
    return groups;
  }

  #deliverAll(topic: Topic, call: SendCall, groups: Groups): void {
    for (const [partition, records] of [...groups].sort(([a], [b]) => a - b))
      this.#deliver(topic, partition, call.newPart(records));
  }

  #partitionOf({ name, partitions }: Topic, message: Message): number {
    const chosen = this.#kit.partitioner({ topic: name, partitionMetadata: partitions, message });
    const partition = Number.isInteger(chosen) ? chosen : Number.parseInt(String(chosen), 10);
    if (partition >= 0) return partition;
    throw missingPartition(this.#kit, { name, partitions }, chosen);
  }
}

export function missingPartition(
  kit: ProducerKit,
  { name, partitions }: Pick<Topic, 'name' | 'partitions'>,
  partition: number,
): Error {
  const message = `Topic ${name} has no partition ${partition}. Its partitions are numbered from 0 to ${partitions.length - 1}`;
  return Object.assign(protocolError(kit.load, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION), { message, retriable: false });
}

/** kafkajs's partitioners would hash any other array of bytes as the text of its numbers. */
function hasUsualKey({ key }: Message): boolean {
  return !ArrayBuffer.isView(key) || Buffer.isBuffer(key);
}

function isKeyless({ key, message }: FixedRecord): boolean {
  return key === null && (message.partition ?? null) === null;
}
