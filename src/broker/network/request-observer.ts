/** Metrics hooks, called once per request, connection or write, never per record. */
import type { AnyApi } from '../../kafka-protocol/api.ts';

export interface RequestObserver {
  /** `response` is undefined if none is sent. `latencyMs` counts from the request's dispatch. */
  answered(api: AnyApi, response: unknown, latencyMs: number, requestBytes: number): void;
  /** Bytes handed to the socket. */
  sent(sizeBytes: number): void;
  connectionOpened(): void;
  connectionClosed(): void;
  /** Rejected by a connection limit. */
  connectionRefused(): void;
}
