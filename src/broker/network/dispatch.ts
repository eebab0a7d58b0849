/**
 * The handler table. ApiVersions is built from it, so every advertised API has a handler.
 *
 * A handler returns the response, a promise of it, or undefined for none (Produce with acks=0). It reports bad input
 * with error codes. A thrown ProtocolError closes the connection; any other error stops the broker.
 */

import type { AnyApi, RequestOf, ResponseOf } from '../../kafka-protocol/api.ts';
import { includesVersion, type VersionRange } from '../../kafka-protocol/schema.ts';
import { assert } from '../../std/assert.ts';
import type { PageOwner } from '../../std/page-owner.ts';
import type { Client, ClientRights } from '../security/authorizer.ts';
import type { Right } from '../security/rights.ts';
import type { SaslSession } from '../security/sasl/sasl-session.ts';

/** The same object for all requests of a connection. */
export interface ConnectionFacts {
  /** On the monotonic clock. */
  readonly openedMs: number;
  /** The version of its first ApiVersions request, served or not; undefined if it has sent none. */
  readonly apiVersionsVersion: number | undefined;
  /** The client library, as named by ApiVersions v3+. */
  readonly softwareName?: string | undefined;
  /** The version of its latest Metadata request. */
  readonly metadataVersion?: number | undefined;
}

/** A client's own connection to this broker, for state that lasts as long as it does. */
export interface DirectConnection {
  /** How many responses a quota has replaced with empty ones. */
  readonly withheldResponses: number;
  /** Set to exempt the connection from connections.max.idle.ms, while the broker has room for it. */
  mayIdle: boolean;
  /** Set once it has a share session. Closing it releases the record locks, so it is not idle while there are any. */
  holdsLocks?: (() => boolean) | undefined;
  /** True if its client could safely have sent each Produce request again. Undefined before the first one. */
  resendsSafely?: boolean | undefined;
  /** Since when it has only looked for leaders or coordinators that this broker does not know. */
  deadEndSinceMs?: number | undefined;
  whenClosed(listener: () => void): void;
}

export interface RequestContext extends Client {
  readonly apiVersion: number;
  readonly clientId: string | null;
  /** For filtering lists. Unlike `isAllowed`, it does not audit denials. */
  readonly rights: ClientRights;
  /** The client for the controller to authorize again; undefined if it needs no ACLs. */
  readonly asker: Client | undefined;
  /** Undefined if the listener does not use SASL. */
  readonly session?: SaslSession | undefined;
  /** The quota's limit on the size of a Fetch response. */
  readonly fetchBytesMax: number;
  /** Holds pages until the response is sent. Undefined if the sender cannot tell when that is. */
  readonly pages?: PageOwner | undefined;
  /** Unique within the process. */
  readonly connectionId: number;
  readonly connection: ConnectionFacts;
  /** Undefined if the request came through a gateway. */
  readonly direct?: DirectConnection | undefined;
  readonly isClosed: boolean;
  /** The monotonic time since which the request may have been at this broker, read or not. */
  readonly waitingSinceMs?: number;
  /** Checks a permission and audits a denial. `name` is the resource name, omitted for the cluster. */
  isAllowed(right: Right, name?: string): boolean;
  /** Throttles the client's next request, and sets the response's throttle time. */
  holdBack(waitMs: number): void;
  /** Closes the connection instead of responding. */
  closeConnection(reason: string): void;
  /** Calls `listener` if the connection closes before the response. Returns a function that unsubscribes. */
  onClosed(listener: () => void): () => void;
  /** Resolves once the client's next request, or the broker's shutdown, waits for this response. */
  untilAwaited?(): Promise<void>;
}

export type HandlerResult<A extends AnyApi> = ResponseOf<A> | undefined | Promise<ResponseOf<A> | undefined>;

export interface Handler<A extends AnyApi> {
  readonly api: A;
  /** Every permission that the handler may check. It must check before looking a resource up. */
  readonly access: readonly Right[];
  /**
   * If true, requests are dispatched without waiting for earlier pipelined ones; responses stay in order. Otherwise a
   * request waits for all earlier responses on its connection, as Kafka clients expect.
   */
  readonly isPipelined?: boolean;
  /**
   * The response does not depend on pending pipelined requests, so it is prepared without waiting for them. Otherwise
   * each such request would hold up the later ones for a whole commit.
   */
  readonly mayRunEarly?: boolean;
  handle(request: RequestOf<A>, context: RequestContext): HandlerResult<A>;
}

export interface AnyHandler {
  readonly api: AnyApi;
  readonly access: readonly Right[];
  readonly isPipelined: boolean;
  readonly mayRunEarly: boolean;
  handle(request: unknown, context: RequestContext): unknown;
}

/** Type-checks a handler against its API, then erases the types for the table. */
export function defineHandler<A extends AnyApi>(handler: Handler<A>): AnyHandler {
  return {
    api: handler.api,
    access: handler.access,
    isPipelined: handler.isPipelined ?? false,
    mayRunEarly: handler.mayRunEarly ?? false,
    handle: (request, context) => handler.handle(request as RequestOf<A>, context),
  };
}

export interface ServedApi {
  readonly key: number;
  readonly advertised: VersionRange;
}

export class HandlerTable {
  readonly #handlers = new Map<number, AnyHandler>();

  constructor(handlers: readonly AnyHandler[] = []) {
    for (const handler of handlers) this.add(handler);
  }

  add(handler: AnyHandler): void {
    assert(!this.#handlers.has(handler.api.key), `Two handlers for API ${handler.api.name}`);
    this.#handlers.set(handler.api.key, handler);
  }

  wrap(wrapper: (handler: AnyHandler) => AnyHandler): void {
    for (const [key, handler] of this.#handlers) this.#handlers.set(key, wrapper(handler));
  }

  /** Returns undefined for an unsupported API or version. */
  find(apiKey: number, apiVersion: number): AnyHandler | undefined {
    const handler = this.#handlers.get(apiKey);
    return handler !== undefined && includesVersion(handler.api.versions, apiVersion) ? handler : undefined;
  }

  all(): Iterable<AnyHandler> {
    return this.#handlers.values();
  }

  /** The APIs that ApiVersions lists, sorted by key. */
  served(): readonly ServedApi[] {
    return [...this.#handlers.values()]
      .filter(({ api }) => !api.isPrivate)
      .map(({ api }) => ({ key: api.key, advertised: api.advertised }))
      .sort((left, right) => left.key - right.key);
  }
}
