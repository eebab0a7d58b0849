/**
 * The bug: kafkajs refreshes all its topics together, so a denied topic or an offline partition fails the sends to every
 * other one. It also waits for the one broker that it has asked.
 *
 * Here brokers are asked in turn, without waiting for each other. One may be cut off and out of date, so a leader that
 * works gives way only to a higher leader epoch.
 */
import type { PartitionMetadata } from 'kafkajs';
import type { Endpoint, Metadata } from '../../client/kafka-client.ts';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { metadataApi } from '../../kafka-protocol/messages/metadata.ts';
import { entryOf } from '../../std/entry-of.ts';
import type { Broker, KafkajsError } from '../internals.ts';
import { nameOf } from '../sockets/open-socket.ts';
import { type ProducerKit, protocolError } from './producer-kit.ts';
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
  partitions: PartitionMetadata[];
  hasOffline: boolean;
  learnedMs: number;
  askedMs: number;
  pauseMs: number;
}

/** Has the topics that were looked up, with undefined for those that were found. */
export type Lookup = ReadonlyMap<Topic, Failure | undefined>;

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
      partitions: [],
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
      (metadata) => metadata && this.#learn(topics, metadata),
      (error: KafkajsError) => {
        const isFailover = this.#failuresInARow++ < this.#kit.links.brokerCount;
        this.#onLookup(new Map(topics.map((topic) => [topic, { error, isFailover, isOutage: !isFailover }])));
      },
    );
  }

  async #ask(topics: readonly Topic[]): Promise<Metadata | undefined> {
    const { links } = this.#kit;
    const isRetry = topics.some(({ pauseMs }) => pauseMs > PAUSE_MS.step);
    const ask = (broker: Broker): Promise<Metadata> => {
      const allowAutoTopicCreation = broker.allowAutoTopicCreation;
      return links.send(broker, metadataApi, { topics: topics.map(({ name }) => ({ name })), allowAutoTopicCreation });
    };
    for (let skipped = 0; skipped <= this.#asked.size; skipped++) {
      const address = await links.anyBroker(isRetry);
      const name = nameOf(address);
      if (this.#asked.has(name)) continue;
      this.#asked.add(name);
      return links.use(address, ask).finally(() => this.#asked.delete(name));
    }
    return undefined;
  }

  #learn(topics: readonly Topic[], metadata: Metadata): void {
    this.#failuresInARow = 0;
    this.#kit.links.learn(metadata.brokers);
    const responses = new Map(metadata.topics.map((each) => [each.name, each]));
    const lookup = new Map<Topic, Failure | undefined>();
    for (const topic of topics) {
      const { errorCode = ErrorCode.INVALID_TOPIC_EXCEPTION, partitions = [] } = responses.get(topic.name) ?? {};
      const code = errorCode || (partitions.length === 0 ? ErrorCode.LEADER_NOT_AVAILABLE : ErrorCode.NONE);
      if (code === ErrorCode.NONE) update(topic, partitions, metadata.brokers);
      const isFailover = code === ErrorCode.LEADER_NOT_AVAILABLE;
      lookup.set(topic, code === ErrorCode.NONE ? undefined : { error: protocolError(this.#kit, code), isFailover });
    }
    this.#onLookup(lookup);
  }
}

function update(
  topic: Topic,
  partitions: Metadata['topics'][number]['partitions'],
  brokers: Metadata['brokers'],
): void {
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
