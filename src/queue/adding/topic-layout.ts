/** The id, the partitions and the leaders of a queue's topic, while it grows or is deleted and created again. */
import { addressOf, type Endpoint, type KafkaClient, type Metadata } from '../../client/kafka-client.ts';
import { partitionForKey } from '../../client/partition-for-key.ts';
import { type Route, Routes } from '../../client/routes.ts';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';

const AGE_MS = { refreshed: 3000, max: 10_000 };

export interface LayoutOptions {
  readonly topic: string;
  readonly bootstrap: readonly Endpoint[];
  /** Random, so that short-lived processes do not all use one partition. */
  readonly firstTurn: number;
  readonly wake: () => void;
}

export class TopicLayout {
  readonly routes: Routes;
  topicId: string | undefined;
  /** Why the latest lookup has failed, if a broker has said so. */
  problem: Error | undefined;
  readonly #client: KafkaClient;
  #partitionCount = 0;
  #learnedMs = Number.NEGATIVE_INFINITY;
  #turn: number;

  constructor(client: KafkaClient, { topic, bootstrap, firstTurn, wake }: LayoutOptions) {
    this.#client = client;
    this.#turn = firstTurn;
    this.routes = new Routes(client, bootstrap, {
      topic,
      report: (error) => {
        this.problem = error;
      },
      onLearned: (described) => {
        this.#learn(described);
        wake();
      },
    });
  }

  get partitionCount(): number {
    return this.#partitionCount;
  }

  /** Whether the partition count is recent enough to place keys by it. */
  get isFresh(): boolean {
    return this.#ageMs < AGE_MS.max;
  }

  refreshIfDue(mayHaveMoved: boolean): void {
    this.routes.refreshIfDue(mayHaveMoved || this.#ageMs > AGE_MS.refreshed);
  }

  routeOf(partition: number): Route | undefined {
    const route = this.routes.of(partition);
    if (route === undefined || route.topicId === this.topicId) return route;
    this.routes.forget(route, addressOf(route.leader));
    return undefined;
  }

  /** As in kafkajs, jobs without a key go to the partitions with a leader in turn. */
  partitionFor(key: Uint8Array | null | undefined): number {
    if (key) return partitionForKey(key, this.#partitionCount);
    for (let left = this.#partitionCount; ; left--) {
      this.#turn = (this.#turn + 1) % this.#partitionCount;
      if (left === 0 || this.routeOf(this.#turn) !== undefined) return this.#turn;
    }
  }

  get #ageMs(): number {
    return this.#client.clock.monotonicMs() - this.#learnedMs;
  }

  /** The broker may be out of date. So a topic never shrinks, and is not replaced while all its routes work. */
  #learn({ name, errorCode, topicId, partitions }: Metadata['topics'][number]): void {
    if (errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION) this.problem = new Error(`Topic ${name} does not exist`);
    if (errorCode !== ErrorCode.NONE || partitions.length === 0) return;
    this.problem = undefined;
    this.#learnedMs = this.#client.clock.monotonicMs();
    if (topicId !== this.topicId) {
      const routed = Array.from({ length: this.#partitionCount }, (_, partition) => this.routes.of(partition)?.topicId);
      if (routed.length > 0 && routed.every((id) => id === this.topicId)) return;
      this.topicId = topicId;
      this.#partitionCount = 0;
    }
    this.#partitionCount = Math.max(this.#partitionCount, partitions.length);
  }
}
