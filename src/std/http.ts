/** The small subset of HTTP that a broker serves. On Node: `src/node/http/node-http.ts`. */
import type { Listener, ListenerAddress } from './network.ts';

export interface HttpRequest {
  /** HEAD counts as GET. */
  readonly method: 'GET' | 'POST' | 'PUT' | 'DELETE';
  /** Without its query. */
  readonly path: string;
  readonly query: string;
  /** Address without the port. */
  readonly clientHost: string;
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
  /** That certificate's subject, as Java prints it. */
  readonly certificateSubject?: string | undefined;
  /** Undefined if the body is larger, or does not arrive. A body that is not read is discarded. */
  readBody(bytesMax: number): Promise<Uint8Array | undefined>;
}

export interface HttpReply {
  readonly status: number;
  readonly contentType: string;
  readonly body: string;
  /** The WWW-Authenticate header of status 401. Default: `Bearer`. */
  readonly challenge?: string;
  /** Follows the body for as long as the client stays, and is read only as fast as the client reads. */
  readonly stream?: (closed: AbortSignal) => AsyncIterable<string>;
}

export interface HttpServer {
  /** A rejected `answer` becomes status 500. Rejects if the address cannot be bound. */
  listen(address: ListenerAddress, answer: (request: HttpRequest) => Promise<HttpReply>): Promise<Listener>;
}
