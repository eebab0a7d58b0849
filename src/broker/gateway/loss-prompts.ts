/**
 * A gateway hides broker failures, but some kafkajs clients need to notice them. They get NOT_LEADER_OR_FOLLOWER, once
 * per connection and failure, instead of having a request served. That prompts kafkajs to refresh its metadata, and a
 * consumer to look up its coordinator.
 */
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import type { FetchRequest, FetchResponse } from '../../kafka-protocol/messages/fetch.ts';
import type { ProduceRequest, ProduceResponse } from '../../kafka-protocol/messages/produce.ts';
import type { Clock } from '../../std/environment.ts';
import type { ConnectionFacts } from '../network/dispatch.ts';

/** kafkajs waits longer than this before it retries. */
const BACKOFF_MS_MIN = 200;
/** A consumer that still fetches steadily this long after the loss has had its heartbeats answered. */
const NOTICED_WITHIN_MS = 15_000;
const errorCode = ErrorCode.NOT_LEADER_OR_FOLLOWER;

export class LossPrompts {
  readonly #clock: Clock;
  readonly #promptedMs = new WeakMap<ConnectionFacts, number>();
  readonly #fetchedMs = new WeakMap<ConnectionFacts, number>();
  #lostMs = Number.NEGATIVE_INFINITY;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  brokerLost(): void {
    this.#lostMs = this.#clock.monotonicMs();
  }

  /**
   * A transactional producer asks a random broker for its coordinator twice per transaction, and would keep running
   * into the dead one until its metadata expires.
   */
  forProduce(request: ProduceRequest, connection: ConnectionFacts): ProduceResponse | undefined {
    const mayKnowLostBroker = request.transactionalId !== null && connection.openedMs < this.#lostMs;
    if (!mayKnowLostBroker || request.acks === 0 || !this.#takeTurn(connection)) return undefined;
    const responses = request.topicData.map(({ name, partitionData }) => ({
      name,
      partitionResponses: partitionData.map(({ index }) => ({ index, errorCode, baseOffset: -1 })),
    }));
    return { responses };
  }

  /**
   * A consumer retries a dead coordinator until it crashes and restarts. That takes most of a minute, because each
   * retry waits for the idle fetchers of the other brokers. A Fetch does not name its group, so the prompt goes to
   * consumers that stop fetching for a moment after the loss, or that arrive from another gateway then.
   */
  forFetch(request: FetchRequest, connection: ConnectionFacts): FetchResponse | undefined {
    const nowMs = this.#clock.monotonicMs();
    const fetchedMs = this.#fetchedMs.get(connection);
    const hasStumbled = fetchedMs === undefined || nowMs - fetchedMs >= BACKOFF_MS_MIN;
    const followsLoss = (fetchedMs ?? nowMs) < this.#lostMs + NOTICED_WITHIN_MS;
    if (!hasStumbled || !followsLoss || !this.#takeTurn(connection)) return undefined;
    const responses = request.topics.map(({ topic, partitions }) => ({
      topic,
      partitions: partitions.map(({ partition }) => ({
        partitionIndex: partition,
        errorCode,
        highWatermark: -1,
        records: [],
      })),
    }));
    return { errorCode: ErrorCode.NONE, sessionId: 0, responses };
  }

  fetched(connection: ConnectionFacts): void {
    this.#fetchedMs.set(connection, this.#clock.monotonicMs());
  }

  #takeTurn(connection: ConnectionFacts): boolean {
    if ((this.#promptedMs.get(connection) ?? Number.NEGATIVE_INFINITY) >= this.#lostMs) return false;
    this.#promptedMs.set(connection, this.#clock.monotonicMs());
    return true;
  }
}
