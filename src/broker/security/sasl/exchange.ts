/**
 * A SASL mechanism as a state machine, without sockets or clocks: each client token yields the next step. It never
 * throws, whatever the input.
 */
export type Exchange = (token: Uint8Array) => Step | Promise<Step>;

export type Step =
  | { readonly kind: 'challenge'; readonly answer: Uint8Array; readonly next: Exchange }
  | { readonly kind: 'proven'; readonly answer: Uint8Array; readonly proof: Proof }
  /** `user` is the claimed name, if known. `cause` is for the audit log, never for the client. */
  | { readonly kind: 'refused'; readonly user: string | undefined; readonly cause: string };

export interface Proof {
  readonly user: string;
  /** Wall-clock time; undefined if the credential does not expire. */
  readonly expiresAtMs?: number;
  /** False once the user is deleted. Absent if the credential cannot be revoked. */
  readonly isValid?: () => boolean;
}

export function refused(user: string | undefined, cause: string): Step {
  return { kind: 'refused', user, cause };
}
