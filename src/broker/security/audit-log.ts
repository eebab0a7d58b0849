/**
 * Logs authentications, denials and changes, one line each and without secrets. Client-supplied text is truncated and
 * appears only in fields, never in the message. Texts and fields are a released format.
 */
import { CLUSTER_NAME } from '../../kafka-protocol/acl-codes.ts';
import type { Clock, Timers } from '../../std/environment.ts';
import type { Log } from '../../std/log.ts';
import type { Client } from './authorizer.ts';
import type { Denial } from './denial.ts';
import { RepeatedEvents } from './repeated-events.ts';
import { describeRight } from './rights.ts';
import type { AcceptedLogin, LoginObserver, RefusedLogin } from './sasl/login-observer.ts';
import { shortened } from './shortened.ts';

/** An identical command within this time is a poll for its result. */
const POLL_MS_MAX = 60_000;
const COMMANDERS_MAX = 1_000;

export class AuditLog implements LoginObserver {
  readonly #log: Log;
  readonly #repeated: RepeatedEvents;
  readonly #clock: Clock;
  /** By client and kind. */
  readonly #lastCommands = new Map<string, { readonly text: string; readonly atMs: number }>();

  constructor(log: Log, clock: Clock, timers: Timers) {
    this.#log = log;
    this.#clock = clock;
    this.#repeated = new RepeatedEvents(clock, timers);
  }

  /** Writes pending repetition counts. Call it before exit. */
  flush(): void {
    this.#repeated.flush();
  }

  loggedIn({ user, isRenewal, ...facts }: AcceptedLogin): void {
    const fields = { audit: 'login', principal: shortened(`User:${user}`), ...facts };
    // Re-authentication adds no information.
    if (isRenewal) this.#log.debug(fields, 'Logged in again');
    else this.#log.info(fields, 'Logged in');
  }

  certified({ principal, clientHost, listener }: Client): void {
    const user = principal.slice('User:'.length);
    this.loggedIn({ user, isRenewal: false, mechanism: 'certificate', host: clientHost, listener });
  }

  refused({ user = '', cause, ...facts }: RefusedLogin): void {
    const event = { user: shortened(user), cause: shortened(cause) };
    this.#repeated.note(`refused ${facts.host}`, event, (told) => {
      this.#log.warn({ audit: 'refusedLogin', ...facts, ...told }, 'Refused a login');
    });
  }

  sessionEnded(): void {}

  denied({ principal, clientHost, listener, api, right, name }: Denial): void {
    const who = { principal: shortened(principal), host: clientHost };
    const asked = describeRight(right, shortened(name ?? CLUSTER_NAME));
    this.#repeated.note(`denied ${who.principal} ${clientHost}`, { asked }, (told) => {
      this.#log.warn({ audit: 'denied', ...who, listener, api, ...told }, 'Denied access');
    });
  }

  /** Logs a `flotilla` command that changes something, but not the polls of a long one. */
  commanded(client: Client, what: string, command: object): void {
    const source = `${client.principal} ${client.clientHost} ${what}`;
    const text = JSON.stringify(command);
    const atMs = this.#clock.monotonicMs();
    const last = this.#lastCommands.get(source);
    if (last?.text === text && atMs - last.atMs < POLL_MS_MAX) return;
    if (this.#lastCommands.size >= COMMANDERS_MAX) this.#lastCommands.clear();
    this.#lastCommands.set(source, { text, atMs });
    this.changed(client, what, command);
  }

  /** An offset commit by a non-member: a tool, or a manually assigned consumer that commits constantly. */
  movedOffsets(client: Client, group: string): void {
    const source = `offsets ${shortened(client.principal)} ${client.clientHost}`;
    this.#repeated.note(source, { moved: shortened(group) }, (told) => this.changed(client, 'offsets', told));
  }

  /** `what` is a category, such as `users`. Changes are not rate-limited. */
  changed({ principal, clientHost, listener }: Client, what: string, change: object): void {
    const fields = { audit: 'change', principal: shortened(principal), host: clientHost, listener, what, ...change };
    this.#log.info(fields, `Changed ${what}`);
  }
}
