/**
 * Gets a kafkajs consumer away from a dead group coordinator.
 *
 * kafkajs retries a dead coordinator until the consumer crashes and restarts. With a gateway that takes most of a
 * minute, because each retry waits for the idle fetchers of the other brokers. Error 6 in a Fetch response makes it look
 * for its coordinator at once. A Fetch does not name its group, so the error goes, once, to consumers that stop
 * fetching for a moment after a broker was lost, or that arrive from another gateway then.
 */
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import type { FetchRequest, FetchResponse } from '../../kafka-protocol/messages/fetch.ts';
import type { Clock } from '../../std/environment.ts';
import type { ConnectionFacts } from '../network/dispatch.ts';

/** kafkajs waits longer than this before it retries. */
const BACKOFF_MS_MIN = 200;
/** A consumer that still fetches steadily this long after the loss has had its heartbeats answered. */
const NOTICED_WITHIN_MS = 15_000;

interface Consumer {
  respondedMs: number;
  promptedMs: number;
}

export class RejoinPrompt {
  readonly #clock: Clock;
  readonly #consumers = new WeakMap<ConnectionFacts, Consumer>();
  #lostMs = Number.NEGATIVE_INFINITY;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  brokerLost(): void {
    this.#lostMs = this.#clock.monotonicMs();
  }

  /** The response that makes the consumer rejoin; undefined if its Fetch is to be served. */
  promptFor(request: FetchRequest, connection: ConnectionFacts): FetchResponse | undefined {
    const nowMs = this.#clock.monotonicMs();
    const known = this.#consumers.get(connection);
    const consumer = known ?? { respondedMs: nowMs, promptedMs: Number.NEGATIVE_INFINITY };
    if (known === undefined) this.#consumers.set(connection, consumer);
    const hasStumbled = known === undefined || nowMs - consumer.respondedMs >= BACKOFF_MS_MIN;
    const followsLoss = consumer.promptedMs < this.#lostMs && consumer.respondedMs < this.#lostMs + NOTICED_WITHIN_MS;
    if (!hasStumbled || !followsLoss) return undefined;
    consumer.promptedMs = nowMs;
    const responses = request.topics.map(({ topic, partitions }) => ({
      topic,
      partitions: partitions.map(({ partition }) => ({
        partitionIndex: partition,
        errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER,
        highWatermark: -1,
        records: [],
      })),
    }));
    return { errorCode: ErrorCode.NONE, sessionId: 0, responses };
  }

  responded(connection: ConnectionFacts): void {
    const consumer = this.#consumers.get(connection);
    if (consumer !== undefined) consumer.respondedMs = this.#clock.monotonicMs();
  }
}
