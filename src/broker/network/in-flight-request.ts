import { PageOwner } from '../../std/page-owner.ts';
import type { Authorizer, Client, ClientRights } from '../security/authorizer.ts';
import type { Principal } from '../security/principal.ts';
import type { Right } from '../security/rights.ts';
import type { SaslSession } from '../security/sasl/sasl-session.ts';
import type { AnyHandler, ConnectionFacts, DirectConnection, RequestContext } from './dispatch.ts';
import type { MemoryBudget } from './memory-budget.ts';

/** What a request needs from the connection that it arrived on. */
interface RequestConnection extends ConnectionFacts, DirectConnection, Client {
  readonly id: number;
  readonly session: SaslSession | undefined;
  readonly isClosed: boolean;
  readonly authorizer: Authorizer;
  readonly responseMemory: MemoryBudget;
  readonly throttle: { fetchBytesMax(request: InFlightRequest): number };
  noteDenial(request: InFlightRequest, right: Right, name: string | undefined): void;
  close(reason: string): void;
}

/** A request between dispatch and response. */
export class InFlightRequest implements RequestContext {
  readonly handler: AnyHandler;
  readonly apiVersion: number;
  readonly correlationId: number;
  readonly clientId: string | null;
  readonly sizeBytes: number;
  readonly arrivedMs: number;
  readonly waitingSinceMs: number;
  readonly #connection: RequestConnection;
  /** The encoded response. Empty if there is none; undefined while pending. */
  answer: readonly Uint8Array[] | undefined;
  /** The handler's synchronous run time, for the request quota. */
  handlingMs = 0;
  /** Throttle time imposed by the handler. */
  waitMs = 0;
  closedListener: (() => void) | undefined;
  /** A raw SASL token: neither it nor its response has a header. */
  isBareToken = false;
  /** Set once the handler has asked for {@link pages}. */
  heldPages: PageOwner | undefined;
  #isAwaited = false;
  #onAwaited: (() => void) | undefined;

  constructor(
    connection: RequestConnection,
    handler: AnyHandler,
    header: { apiVersion: number; correlationId: number; clientId: string | null },
    sizeBytes: number,
    arrivedMs: number,
    waitingSinceMs: number,
  ) {
    this.#connection = connection;
    this.handler = handler;
    this.apiVersion = header.apiVersion;
    this.correlationId = header.correlationId;
    this.clientId = header.clientId;
    this.sizeBytes = sizeBytes;
    this.arrivedMs = arrivedMs;
    this.waitingSinceMs = waitingSinceMs;
  }

  get clientHost(): string {
    return this.#connection.clientHost;
  }

  get listener(): string {
    return this.#connection.listener;
  }

  get principal(): Principal {
    return this.#connection.principal;
  }

  get session(): SaslSession | undefined {
    return this.#connection.session;
  }

  get connectionId(): number {
    return this.#connection.id;
  }

  get connection(): ConnectionFacts {
    return this.#connection;
  }

  get direct(): DirectConnection {
    return this.#connection;
  }

  get isClosed(): boolean {
    return this.#connection.isClosed;
  }

  get rights(): ClientRights {
    return this.#connection.authorizer.rightsOf(this.#connection);
  }

  get asker(): Client | undefined {
    const { authorizer, principal, clientHost, listener } = this.#connection;
    return authorizer.isSuperUser(this.#connection) ? undefined : { principal, clientHost, listener };
  }

  isAllowed(right: Right, name?: string): boolean {
    if (this.rights.has(right, name)) return true;
    this.#connection.noteDenial(this, right, name);
    return false;
  }

  holdBack(waitMs: number): void {
    this.waitMs = Math.max(this.waitMs, waitMs);
  }

  get fetchBytesMax(): number {
    return this.#connection.throttle.fetchBytesMax(this);
  }

  get pages(): PageOwner {
    this.heldPages ??= new PageOwner(this.#connection.responseMemory);
    return this.heldPages;
  }

  closeConnection(reason: string): void {
    this.#connection.close(reason);
  }

  untilAwaited(): Promise<void> {
    return new Promise((resolve) => {
      if (this.#isAwaited) resolve();
      else this.#onAwaited = resolve;
    });
  }

  noteAwaited(): void {
    this.#isAwaited = true;
    this.#onAwaited?.();
  }

  onClosed(listener: () => void): () => void {
    this.closedListener = listener;
    return () => {
      if (this.closedListener === listener) this.closedListener = undefined;
    };
  }
}
