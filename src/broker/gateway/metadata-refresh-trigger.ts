/**
 * A gateway hides broker failures, but some kafkajs clients need to notice them. They get NOT_LEADER_OR_FOLLOWER, once
 * per connection and failure, instead of having a request served. That prompts kafkajs to refresh its metadata, and a
 * consumer to look up its coordinator.
 */
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import type { FetchRequest, FetchResponse } from '../../kafka-protocol/messages/fetch.ts';
import type { ProduceRequest, ProduceResponse } from '../../kafka-protocol/messages/produce.ts';
import type { BrokerId } from '../../std/brands.ts';
import { crc32c } from '../../std/crc32c.ts';
import type { Clock } from '../../std/environment.ts';
import type { StrandedClient } from '../coordinator/coordinator.ts';
import type { ConnectionFacts, RequestContext } from '../network/dispatch.ts';

type Sender = Pick<RequestContext, 'connection' | 'clientHost' | 'clientId'>;

/** A starved broker is lost every few seconds, and a prompt for each time would use up a producer's retries. */
const SAME_LOSS_MS = 30_000;
/** A prompted consumer reaches its new coordinator within one turn. */
const TURN_MS = 300;
const TURNS = 4;
const errorCode = ErrorCode.NOT_LEADER_OR_FOLLOWER;

export class MetadataRefreshTrigger {
  readonly #clock: Clock;
  readonly #promptedMs = new WeakMap<ConnectionFacts, number>();
  /** Since when each of the {@link strandedKeys} has been reported. */
  #strandedMs: ReadonlyMap<number, number> = new Map();
  readonly #lastLossMs = new Map<BrokerId, number>();
  #lostMs = Number.NEGATIVE_INFINITY;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  brokerLost(broker: BrokerId): void {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs - (this.#lastLossMs.get(broker) ?? Number.NEGATIVE_INFINITY) < SAME_LOSS_MS) return;
    this.#lastLossMs.set(broker, nowMs);
    this.#lostMs = nowMs;
  }

  /** Takes the keys that all coordinators currently report. */
  setStranded(keys: readonly number[]): void {
    const nowMs = this.#clock.monotonicMs();
    this.#strandedMs = new Map(keys.map((key) => [key, this.#strandedMs.get(key) ?? nowMs]));
  }

  /**
   * A transactional producer asks a random broker for its coordinator twice per transaction, and would keep running
   * into the dead one until its metadata expires.
   */
  forProduce(request: ProduceRequest, connection: ConnectionFacts): ProduceResponse | undefined {
    const mayKnowLostBroker = request.transactionalId !== null && connection.openedMs < this.#lostMs;
    if (!mayKnowLostBroker || request.acks === 0 || !this.#takeTurn(connection, this.#lostMs)) return undefined;
    return producePrompt(request);
  }

  /**
   * A consumer retries a dead coordinator until it crashes and restarts, which takes half a minute. The prompt makes it
   * rejoin its group and forget its uncommitted positions, so it goes only to consumers that must rejoin anyway.
   */
  forFetch(request: FetchRequest, sender: Sender): FetchResponse | undefined {
    return this.#takeTurn(sender.connection, this.#strandedSinceMs(request, sender)) ? fetchPrompt(request) : undefined;
  }

  isDue(request: FetchRequest, sender: Sender): boolean {
    return !this.#wasPrompted(sender.connection, this.#strandedSinceMs(request, sender));
  }

  /** Negative infinity if the consumer is not stranded. */
  #strandedSinceMs({ topics }: FetchRequest, { clientHost, clientId }: Sender): number {
    let sinceMs = Number.NEGATIVE_INFINITY;
    if (this.#strandedMs.size === 0) return sinceMs;
    for (const { topic } of topics) {
      const strandedMs = this.#strandedMs.get(keyOf(`/${clientHost}`, clientId ?? '', topic));
      if (strandedMs === undefined) return Number.NEGATIVE_INFINITY;
      sinceMs = Math.max(sinceMs, strandedMs);
    }
    return sinceMs;
  }

  #wasPrompted(connection: ConnectionFacts, sinceMs: number): boolean {
    return (this.#promptedMs.get(connection) ?? Number.NEGATIVE_INFINITY) >= sinceMs;
  }

  #takeTurn(connection: ConnectionFacts, sinceMs: number): boolean {
    if (this.#wasPrompted(connection, sinceMs)) return false;
    this.#promptedMs.set(connection, this.#clock.monotonicMs());
    return true;
  }
}

/**
 * How long a broker holds a Fetch before it prompts. Two fetchers that are prompted together rejoin together, after
 * which one of them finds no offsets and sleeps for `maxWaitMs`.
 */
export function promptDelayMs(broker: BrokerId, candidates: readonly BrokerId[]): number {
  const earlier = candidates.includes(broker) ? candidates.filter((other) => other < broker) : candidates;
  return (earlier.length % TURNS) * TURN_MS;
}

export function producePrompt(request: ProduceRequest): ProduceResponse {
  const responses = request.topicData.map(({ name, partitionData }) => ({
    name,
    partitionResponses: partitionData.map(({ index }) => ({ index, errorCode, baseOffset: -1 })),
  }));
  return { responses };
}

export function fetchPrompt(request: FetchRequest): FetchResponse {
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

/** A Fetch does not name its group, so a consumer is recognized by its address, its client id and its topics. */
export function strandedKeys(clients: readonly StrandedClient[]): number[] {
  const keys = clients.flatMap((each) => each.topicNames.map((topic) => keyOf(each.clientHost, each.clientId, topic)));
  return [...new Set(keys)];
}

function keyOf(clientHost: string, clientId: string, topic: string): number {
  return crc32c(Buffer.from(`${clientHost} ${topic} ${clientId}`)) | 0;
}
