import { assert } from '../../std/assert.ts';
import type { Timers } from '../../std/environment.ts';
import type { ConnectionFacts, RequestContext } from '../network/dispatch.ts';
import type { Client, ClientRights } from '../security/authorizer.ts';
import type { Principal } from '../security/principal.ts';
import type { Right } from '../security/rights.ts';
import type { CallControl } from './peer-calls.ts';

type Origin = Client & Pick<RequestContext, 'apiVersion' | 'rights' | 'isAllowed' | 'fetchBytesMax' | 'pages'>;

const NO_CONNECTION: ConnectionFacts = { openedMs: 0, apiVersionsVersion: undefined };

/**
 * The context for one leader's part of a forwarded request. A handler stops waiting when `onClosed` fires, but still
 * responds if `isClosed` is false. `hurry()` relies on that.
 */
export class PartContext implements RequestContext, CallControl {
  readonly apiVersion: number;
  readonly principal: Principal;
  readonly clientHost: string;
  readonly listener: string;
  readonly clientId = null;
  readonly asker = undefined;
  readonly connectionId = 0;
  readonly connection = NO_CONNECTION;
  isClosed = false;
  readonly #origin: Origin;
  readonly #timers: Timers;
  #isHurried = false;
  #stopWaiting: (() => void) | undefined;

  constructor(origin: Origin, timers: Timers) {
    this.#origin = origin;
    this.#timers = timers;
    this.apiVersion = origin.apiVersion;
    this.principal = origin.principal;
    this.clientHost = origin.clientHost;
    this.listener = origin.listener;
  }

  get rights(): ClientRights {
    return this.#origin.rights;
  }

  get fetchBytesMax(): number {
    return this.#origin.fetchBytesMax;
  }

  get pages(): RequestContext['pages'] {
    return this.#origin.pages;
  }

  isAllowed(right: Right, name?: string): boolean {
    return this.#origin.isAllowed(right, name);
  }

  holdBack(): void {
    assert(false, 'Only the gateway throttles a client');
  }

  closeConnection(): void {
    assert(false, 'Only the gateway closes the connection of a client');
  }

  onClosed(listener: () => void): () => void {
    this.#stopWaiting = listener;
    if (this.#isHurried) this.#timers.soon(() => this.hurry());
    return () => {
      if (this.#stopWaiting === listener) this.#stopWaiting = undefined;
    };
  }

  hurry(): void {
    this.#isHurried = true;
    this.#stopWaiting?.();
  }

  cancel(): void {
    this.isClosed = true;
    this.hurry();
  }
}
