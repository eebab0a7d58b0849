/** Authentication events, for the audit log and metrics. */
interface LoginAttempt {
  readonly mechanism: string;
  readonly host: string;
  readonly listener: string;
}

export interface AcceptedLogin extends LoginAttempt {
  readonly user: string;
  /** Re-authentication on an open connection. */
  readonly isRenewal: boolean;
}

export interface RefusedLogin extends LoginAttempt {
  /** The claimed name, if known. */
  readonly user: string | undefined;
  /** Never sent to the client. */
  readonly cause: string;
}

export interface LoginObserver {
  loggedIn(login: AcceptedLogin): void;
  refused(attempt: RefusedLogin): void;
  /** A connection is being closed because its client did not re-authenticate. */
  sessionEnded(): void;
}
