/** Counts authentications and passes them to the audit log. */
import type { AcceptedLogin, LoginObserver, RefusedLogin } from '../security/sasl/login-observer.ts';

export class LoginMetrics implements LoginObserver {
  /** By mechanism. */
  readonly accepted = new Map<string, number>();
  readonly refusals = new Map<string, number>();
  sessionsEnded = 0;
  readonly #audit: LoginObserver;

  constructor(audit: LoginObserver) {
    this.#audit = audit;
  }

  loggedIn(login: AcceptedLogin): void {
    this.accepted.set(login.mechanism, (this.accepted.get(login.mechanism) ?? 0) + 1);
    this.#audit.loggedIn(login);
  }

  refused(attempt: RefusedLogin): void {
    this.refusals.set(attempt.mechanism, (this.refusals.get(attempt.mechanism) ?? 0) + 1);
    this.#audit.refused(attempt);
  }

  sessionEnded(): void {
    this.sessionsEnded++;
    this.#audit.sessionEnded();
  }
}
