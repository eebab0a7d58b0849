/** One gRPC call between brokers, from either end. It runs on grpc-js (grpc-js-call.ts) or on the lean path. */
import type { X509Certificate } from 'node:crypto';
import type { CallStatus } from './http2/grpc-status.ts';

/** The largest message from a peer whose handshake has not been accepted. */
export const STRANGER_MESSAGE_BYTES_MAX = 64 * 1024;
/** Finds half-open connections. Heartbeats decide much sooner whether a peer is alive. */
export const KEEPALIVE_MS = 10_000;
/** How long {@link PeerCall.part} waits for the last message to arrive. */
export const PARTING_MS = 500;

export interface PeerCall {
  /** Called for each message until the call ends. */
  onMessage: (message: Buffer) => void;
  /** Called once, unless {@link destroy} or {@link part} came first. */
  onEnd: (status: CallStatus) => void;
  /** The certificate of the other end; undefined without TLS. */
  readonly certificate: X509Certificate | undefined;
  /** A larger message ends the call. */
  messageBytesMax: number;
  /** `written` is called when the bytes were handed to the network; until then the pieces must not change. */
  send(message: readonly Uint8Array[], written?: () => void): void;
  /** Ends the call after the queued messages. Only a server sends the status. */
  part(status?: CallStatus): void;
  /** Holds messages back; they stay in order for {@link resume}. */
  pause(): void;
  /** Never calls back synchronously. */
  resume(): void;
  /** Ends the call now; queued messages may be lost. */
  destroy(): void;
}
