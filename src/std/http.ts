/** The little of HTTP that a broker serves: a few paths. On Node: `src/node/http/node-http.ts`. */
import type { Listener, ListenerAddress } from './network.ts';

export interface HttpRequest {
  /** HEAD counts as GET. */
  readonly method: 'GET' | 'POST';
  /** Without its query. */
  readonly path: string;
  /** Came over a loopback address: from this machine, a web page that is open there included. */
  readonly isLocal: boolean;
  /** What tells who asks; undefined if the header is not there. */
  readonly host: string | undefined;
  readonly origin: string | undefined;
  readonly fetchSite: string | undefined;
  readonly userAgent: string | undefined;
  readonly authorization: string | undefined;
  /** Where a reader of server-sent events wants to go on. */
  readonly lastEventId?: string | undefined;
  /** By TLS: its certificate is one that is trusted. */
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
  /** A rejected `answer` becomes status 500. Rejects when the address can not be bound. */
  listen(address: ListenerAddress, answer: (request: HttpRequest) => Promise<HttpReply>): Promise<Listener>;
}
