import type { ProduceRequest } from '../../kafka-protocol/messages/produce.ts';
import type { Clock } from '../../std/environment.ts';
import type { ConnectionFacts, RequestContext } from '../network/dispatch.ts';
import { isIdempotentBatch } from './forwarded-batches.ts';

const WINDOW_MS = 30_000;
const RECENT_MS = 60_000;
/** A waiting send needs about this long to follow a response, so that much of each gap counts as busy. */
const TURNAROUND_MS = 2;
/** A busy client spends a good part of each round trip on its own work. */
const BUSY_SHARE_MIN = 0.6;
/** With fewer requests in a window, the producer waits for a slow cluster. */
const REQUESTS_MIN = 300;
const AVERAGE_BYTES_MAX = 4096;
const CLIENTS_MAX = 100;
const CLIENT_ID_LENGTH_MAX = 100;

interface Window {
  readonly startedMs: number;
  requests: number;
  bytes: number;
  idleMs: number;
  respondedMs: number;
}

/** Finds the idempotent kafkajs producers whose connections are nearly always busy with one small request. */
export class SerialProducers {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #windows = new WeakMap<ConnectionFacts, Window>();
  /** By client id, the oldest first. */
  readonly #foundMs = new Map<string, number>();

  constructor(clock: Pick<Clock, 'monotonicMs'>) {
    this.#clock = clock;
  }

  /** The client ids that were found in the last minute. */
  get recent(): string[] {
    const sinceMs = this.#clock.monotonicMs() - RECENT_MS;
    return [...this.#foundMs].flatMap(([clientId, foundMs]) => (foundMs > sinceMs ? clientId : []));
  }

  observe(
    { topicData }: ProduceRequest,
    sender: Pick<RequestContext, 'connection' | 'clientId'>,
    response: Promise<unknown>,
  ): void {
    const first = topicData[0]?.partitionData[0]?.records;
    if (!first || !isIdempotentBatch(first)) return;
    const nowMs = this.#clock.monotonicMs();
    const window = this.#windows.get(sender.connection) ?? this.#open(sender.connection, nowMs);
    window.requests++;
    window.idleMs += Math.max(0, nowMs - window.respondedMs - TURNAROUND_MS);
    for (const { partitionData } of topicData)
      for (const { records } of partitionData) window.bytes += records?.length ?? 0;
    if (nowMs - window.startedMs >= WINDOW_MS) {
      if (isSaturated(window, nowMs)) this.#remember((sender.clientId ?? '').slice(0, CLIENT_ID_LENGTH_MAX), nowMs);
      this.#windows.delete(sender.connection);
    }
    const responded = (): void => {
      window.respondedMs = this.#clock.monotonicMs();
    };
    response.then(responded, responded);
  }

  #open(connection: ConnectionFacts, nowMs: number): Window {
    const window: Window = { startedMs: nowMs, requests: 0, bytes: 0, idleMs: 0, respondedMs: nowMs };
    this.#windows.set(connection, window);
    return window;
  }

  #remember(clientId: string, nowMs: number): void {
    this.#foundMs.delete(clientId);
    this.#foundMs.set(clientId, nowMs);
    if (this.#foundMs.size > CLIENTS_MAX) this.#foundMs.delete(this.#foundMs.keys().next().value!);
  }
}

function isSaturated({ startedMs, requests, bytes, idleMs }: Window, nowMs: number): boolean {
  const busyShare = 1 - idleMs / (nowMs - startedMs);
  return busyShare >= BUSY_SHARE_MIN && requests >= REQUESTS_MIN && bytes <= requests * AVERAGE_BYTES_MAX;
}
