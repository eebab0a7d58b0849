/** Who logged in, who was refused, who was denied what, and who changed what: one line each, without secrets. What clients say of themselves is cut, and never the text of a line. */
import { CLUSTER_NAME } from '../../kafka-protocol/acl-codes.ts';
import type { Clock } from '../../std/environment.ts';
import type { Log } from '../../std/log.ts';
import type { Client } from './authorizer.ts';
import type { Denial } from './denial.ts';
import { RepeatedEvents } from './repeated-events.ts';
import { describeRight } from './rights.ts';
import type { AcceptedLogin, LoginObserver, RefusedLogin } from './sasl/login-observer.ts';
import { shortened } from './shortened.ts';

export class AuditLog implements LoginObserver {
  readonly #log: Log;
  readonly #repeated: RepeatedEvents;

  constructor(log: Log, clock: Clock) {
    this.#log = log;
    this.#repeated = new RepeatedEvents(clock);
  }

  loggedIn({ user, isRenewal, ...facts }: AcceptedLogin): void {
    const fields = { audit: 'login', principal: shortened(`User:${user}`), ...facts };
    // Of an open connection: it says nothing new.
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

  /** A command of `flotilla` that changes something. Those that take long are sent again until they are done. */
  commanded(client: Client, what: string, command: object): void {
    const source = `${client.principal} ${client.clientHost} ${what} ${JSON.stringify(command)}`;
    this.#repeated.note(source, {}, () => this.changed(client, what, command));
  }

  /** `what`: a kind of thing, such as `users`. Every change gets its line. */
  changed({ principal, clientHost, listener }: Client, what: string, change: object): void {
    const fields = { audit: 'change', principal: shortened(principal), host: clientHost, listener, what, ...change };
    this.#log.info(fields, `Changed ${what}`);
  }
}
