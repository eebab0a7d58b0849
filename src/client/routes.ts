/**
 * The leaders of the topic's partitions. Brokers are asked in turn without waiting for each other, because one may be
 * silent. One may also be cut off and out of date, so a route that works gives way only to a higher leader epoch.
 */

import { ErrorCode, isRetriable } from '../kafka-protocol/error-codes.ts';
import {
  addressOf,
  type Endpoint,
  isFinalError,
  type KafkaClient,
  type Metadata,
  metadataRequest,
} from './kafka-client.ts';
import { RequestError } from './request-error.ts';

const REFRESH_MS = { urgent: 200, usual: 3000 };
const TIMEOUT_MS = 2000;

export interface Target {
  readonly topicId: string;
  readonly partition: number;
}

export interface Route extends Target {
  readonly leader: Endpoint;
  readonly leaderEpoch: number;
}

export interface RoutesOwner {
  readonly topic: string;
  readonly report: (error: Error) => void;
  /** Routes to a topic are learned only once this returns true. */
  readonly admit?: (topicId: string) => boolean;
  readonly onLearned?: (topic: Metadata['topics'][number]) => void;
}

export class Routes {
  readonly #client: KafkaClient;
  readonly #bootstrap: readonly Endpoint[];
  readonly #owner: RoutesOwner;
  readonly #routes = new Map<number, Route>();
  readonly #asking = new Set<string>();
  #byLeader: ReadonlyMap<string, readonly Route[]> | undefined;
  #servers: readonly Endpoint[];
  #partitionCount = 1;
  #turn = 0;
  #askedMs = Number.NEGATIVE_INFINITY;

  constructor(client: KafkaClient, bootstrap: readonly Endpoint[], owner: RoutesOwner) {
    this.#client = client;
    this.#bootstrap = bootstrap;
    this.#servers = bootstrap;
    this.#owner = owner;
  }

  /** The keys are addresses. */
  get byLeader(): ReadonlyMap<string, readonly Route[]> {
    this.#byLeader ??= Map.groupBy(this.#routes.values(), ({ leader }) => addressOf(leader));
    return this.#byLeader;
  }

  of(partition: number): Route | undefined {
    return this.#routes.get(partition);
  }

  /** Whether it belongs to a deleted topic that was created again. */
  isReplaced({ topicId }: Target): boolean {
    for (const route of this.#routes.values()) if (route.topicId === topicId) return false;
    return this.#routes.size > 0;
  }

  /** The partition rests until the next Metadata response. */
  forget({ partition }: Target, address: string): void {
    const route = this.#routes.get(partition);
    if (route === undefined || addressOf(route.leader) !== address) return;
    this.#routes.delete(partition);
    this.#byLeader = undefined;
  }

  clear(): void {
    this.#routes.clear();
    this.#byLeader = undefined;
  }

  refreshIfDue(mayHaveMoved: boolean): void {
    const nowMs = this.#client.clock.monotonicMs();
    const isUrgent = mayHaveMoved || this.#routes.size < this.#partitionCount;
    if (nowMs - this.#askedMs < REFRESH_MS[isUrgent ? 'urgent' : 'usual']) return;
    const server = this.#servers[this.#turn++ % this.#servers.length]!;
    if (this.#asking.has(addressOf(server))) return;
    this.#askedMs = nowMs;
    this.#asking.add(addressOf(server));
    void this.#client
      .askOnce(server, { ...metadataRequest([this.#owner.topic]), isUrgent: true }, TIMEOUT_MS)
      .then((metadata) => this.learn(metadata))
      .catch((error: Error) => isFinalError(error) && this.#owner.report(error))
      .finally(() => this.#asking.delete(addressOf(server)));
  }

  learn({ brokers, topics }: Metadata): void {
    const { topic, report, admit, onLearned } = this.#owner;
    const { errorCode, topicId, partitions } = topics[0]!;
    this.#servers = [...new Map([...this.#bootstrap, ...brokers].map((each) => [addressOf(each), each])).values()];
    if (errorCode === ErrorCode.NONE) this.#partitionCount = partitions.length;
    else if (!isRetriable(errorCode)) report(new RequestError(`Topic ${topic}`, errorCode));
    const isAdmitted = partitions.length > 0 && admit?.(topicId) !== false;
    for (const { partitionIndex: partition, leaderId, leaderEpoch } of isAdmitted ? partitions : []) {
      const leader = brokers.find(({ nodeId }) => nodeId === leaderId);
      const known = this.#routes.get(partition);
      if (leader === undefined || (known && (known.topicId !== topicId || known.leaderEpoch >= leaderEpoch))) continue;
      this.#routes.set(partition, { topicId, partition, leader, leaderEpoch });
      this.#byLeader = undefined;
    }
    onLearned?.(topics[0]!);
  }

  close(): void {
    this.#client.close();
  }
}
