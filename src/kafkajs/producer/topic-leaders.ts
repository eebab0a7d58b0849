/**
 * The bug: kafkajs refreshes all its topics together, so a denied topic or an offline partition fails the sends to every
 * other one. It also waits for the one broker that it has asked.
 *
 * Here brokers are asked in turn, without waiting for each other. One may be cut off and out of date, so a leader that
 * works gives way only to a higher leader epoch, and a topic shrinks only if it is shown to be another one.
 */
import type { PartitionMetadata } from 'kafkajs';
import type { Endpoint, Metadata } from '../../client/kafka-client.ts';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { metadataApi } from '../../kafka-protocol/messages/metadata.ts';
import { entryOf } from '../../std/entry-of.ts';
import { exchange, protocolError } from '../exchange.ts';
import type { Broker, KafkajsError } from '../internals.ts';
import { nameOf } from '../sockets/open-socket.ts';
import { type Demands, NO_DEMANDS } from './demands.ts';
import type { ProducerKit } from './producer-kit.ts';
import { nowMs } from './real-time.ts';
import type { Failure } from './retry-budget.ts';

/** The pause between lookups of a topic grows by `step` up to `max`, and starts over after `calm` without one. */
const PAUSE_MS = { step: 40, max: 400, calm: 2000 };

export interface Leader extends Endpoint {
  readonly name: string;
  readonly epoch: number;
}

export interface Topic {
  readonly name: string;
  /** Has only the leaders that are believed to work. */
  readonly leaders: Map<number, Leader>;
  /** The brokers that have reported fewer partitions since one last confirmed them. */
  readonly doubters: Set<string>;
  id: string | undefined;
  partitions: PartitionMetadata[];
  /** The most that its stored batches have demanded. */
  accepted: Demands;
  hasOffline: boolean;
  learnedMs: number;
  askedMs: number;
  pauseMs: number;
}

/** Has the topics that were looked up, with undefined for those that were found. */
export type Lookup = ReadonlyMap<Topic, Failure | undefined>;

interface Report {
  readonly metadata: Metadata;
  readonly sender: string;
}

type TopicMetadata = Metadata['topics'][number];

export class TopicLeaders {
  readonly #kit: ProducerKit;
  readonly #onLookup: (lookup: Lookup) => void;
  readonly #topics = new Map<string, Topic>();
  /** The brokers that owe a response. */
  readonly #asked = new Set<string>();
  #failuresInARow = 0;

  constructor(kit: ProducerKit, onLookup: (lookup: Lookup) => void) {
    this.#kit = kit;
    this.#onLookup = onLookup;
  }

  topic(name: string): Topic {
    const never = Number.NEGATIVE_INFINITY;
    return entryOf(this.#topics, name, () => ({
      name,
      leaders: new Map(),
      doubters: new Set(),
      id: undefined,
      partitions: [],
      accepted: NO_DEMANDS,
      hasOffline: false,
      learnedMs: never,
      askedMs: never,
      pauseMs: 0,
    }));
  }

  /** Applications can make up any number of names. */
  forgetIfUnknown(topic: Topic): void {
    if (topic.partitions.length === 0 && this.#topics.get(topic.name) === topic) this.#topics.delete(topic.name);
  }

  /** The topics themselves stay, because their partitions hold the producer's sequences. */
  forgetAll(): void {
    for (const topic of this.#topics.values()) {
      topic.leaders.clear();
      topic.learnedMs = Number.NEGATIVE_INFINITY;
      topic.pauseMs = 0;
    }
  }

  /** Looks the topics up, unless that has just been done. */
  refresh(topics: readonly Topic[]): void {
    const atMs = nowMs();
    if (!topics.some(({ askedMs, pauseMs }) => atMs >= askedMs + pauseMs)) return;
    for (const topic of topics) {
      const lastPauseMs = atMs - topic.askedMs > PAUSE_MS.calm ? 0 : topic.pauseMs;
      topic.pauseMs = Math.min(lastPauseMs + PAUSE_MS.step, PAUSE_MS.max);
      topic.askedMs = atMs;
    }
    void this.#ask(topics).then(
      (report) => report && this.#learn(topics, report),
      (error: KafkajsError) => {
        const isFailover = this.#failuresInARow++ < this.#kit.links.brokerCount;
        this.#onLookup(new Map(topics.map((topic) => [topic, { error, isFailover, isOutage: !isFailover }])));
      },
    );
  }

  async #ask(topics: readonly Topic[]): Promise<Report | undefined> {
    const { links, load } = this.#kit;
    const isRetry = topics.some(({ pauseMs }) => pauseMs > PAUSE_MS.step);
    const ask = (broker: Broker): Promise<Metadata> => {
      const allowAutoTopicCreation = broker.allowAutoTopicCreation;
      return exchange(load, broker, metadataApi, {
        topics: topics.map(({ name }) => ({ name })),
        allowAutoTopicCreation,
      });
    };
    for (let skipped = 0; skipped <= this.#asked.size; skipped++) {
      const address = await links.anyBroker(isRetry);
      const name = nameOf(address);
      if (this.#asked.has(name)) continue;
      this.#asked.add(name);
      return { metadata: await links.use(address, ask).finally(() => this.#asked.delete(name)), sender: name };
    }
    return undefined;
  }

  #learn(topics: readonly Topic[], { metadata, sender }: Report): void {
    this.#failuresInARow = 0;
    this.#kit.links.learn(metadata);
    const responses = new Map(metadata.topics.map((each) => [each.name, each]));
    const lookup = new Map<Topic, Failure | undefined>();
    for (const topic of topics) {
      const found = responses.get(topic.name);
      let code: number = found?.errorCode ?? ErrorCode.INVALID_TOPIC_EXCEPTION;
      if (code === ErrorCode.NONE && !this.#isCredible(topic, found!, sender)) code = ErrorCode.LEADER_NOT_AVAILABLE;
      if (code === ErrorCode.NONE) update(topic, found!, metadata.brokers);
      const failure = code === ErrorCode.NONE ? undefined : protocolError(this.#kit.load, code);
      lookup.set(topic, failure && { error: failure, isFailover: code === ErrorCode.LEADER_NOT_AVAILABLE });
    }
    this.#onLookup(lookup);
  }

  /** A restored topic can have its old id and fewer partitions, and Kafka before 2.8 has no ids. */
  #isCredible(topic: Topic, { topicId, partitions }: TopicMetadata, sender: string): boolean {
    if (partitions.length === 0) return false;
    if (topicId !== topic.id || partitions.length >= topic.partitions.length) return true;
    if (partitions.every(({ leaderId }) => leaderId >= 0)) topic.doubters.add(sender);
    return this.#kit.links.brokerNames.every((name) => topic.doubters.has(name));
  }
}

function update(topic: Topic, { topicId, partitions }: TopicMetadata, brokers: Metadata['brokers']): void {
  if (topicId !== topic.id || partitions.length < topic.partitions.length) {
    topic.id = topicId;
    topic.accepted = NO_DEMANDS;
    topic.leaders.clear();
  }
  topic.doubters.clear();
  topic.learnedMs = nowMs();
  topic.hasOffline = partitions.some(({ leaderId }) => leaderId < 0);
  topic.partitions = partitions.map((each) => ({
    partitionErrorCode: each.errorCode,
    partitionId: each.partitionIndex,
    leader: each.leaderId,
    replicas: [...each.replicaNodes],
    isr: [...each.isrNodes],
    offlineReplicas: [...each.offlineReplicas],
  }));
  for (const { partitionIndex, leaderId, leaderEpoch: epoch } of partitions) {
    const broker = brokers.find(({ nodeId }) => nodeId === leaderId);
    if (broker === undefined || epoch < (topic.leaders.get(partitionIndex)?.epoch ?? epoch)) continue;
    topic.leaders.set(partitionIndex, { host: broker.host, port: broker.port, name: nameOf(broker), epoch });
  }
}
