/** The small subset of HTTP that a broker serves. On Node: `src/node/http/node-http.ts`. */
import type { Listener, ListenerAddress } from './network.ts';

export interface HttpRequest {
  /** HEAD counts as GET. */
  readonly method: 'GET' | 'POST';
  /** Without its query. */
  readonly path: string;
  /** Arrived over loopback, possibly from a web page that is open on this machine. */
  readonly isLocal: boolean;
  /** Headers that identify the caller; undefined if absent. */
  readonly host: string | undefined;
  readonly origin: string | undefined;
  readonly fetchSite: string | undefined;
  readonly userAgent: string | undefined;
  readonly authorization: string | undefined;
  /** Where a client of server-sent events wants to resume. */
  readonly lastEventId?: string | undefined;
  /** The client presented a trusted TLS certificate. */
  readonly hasCertificate: boolean;
}

export interface HttpReply {
  readonly status: number;
  readonly contentType: string;
  readonly body: string;
  /** Follows the body for as long as the client stays, and is read only as fast as the client reads. */
  readonly stream?: (closed: AbortSignal) => AsyncIterable<string>;
}

export interface HttpServer {
  /** A rejected `answer` becomes status 500. Rejects if the address cannot be bound. */
  listen(address: ListenerAddress, answer: (request: HttpRequest) => Promise<HttpReply>): Promise<Listener>;
}
