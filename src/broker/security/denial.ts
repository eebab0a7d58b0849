import type { Client } from './authorizer.ts';
import type { Right } from './rights.ts';

/** An authorization failure. */
export interface Denial extends Client {
  readonly clientId: string | null;
  readonly api: string;
  readonly right: Right;
  /** The resource name; undefined for the cluster. */
  readonly name: string | undefined;
}
