/**
 * Collects the job ids of a batch. A second job with the same id stays out of it and shares the first one's outcome,
 * unless it replaces that one.
 */
import { encodeIdClaims, ID_CLAIMS_MAX, type IdClaim } from '../kafka-protocol/id-claims.ts';

export interface RecordClaim extends Omit<IdClaim, 'index' | 'hash'> {
  /** One character for each byte. */
  readonly hash: string;
}

export class BatchClaims {
  readonly #claims: IdClaim[] = [];
  readonly #indexByHash = new Map<string, number>();

  get isFull(): boolean {
    return this.#claims.length >= ID_CLAIMS_MAX;
  }

  /** The position of the record of which this one is a duplicate. */
  indexOf({ hash, replaces }: RecordClaim): number | undefined {
    return replaces ? undefined : this.#indexByHash.get(hash);
  }

  add({ hash, runAtMs, windowMs, replaces, changes }: RecordClaim, index: number): void {
    this.#claims.push({ index, hash: Buffer.from(hash, 'latin1'), runAtMs, windowMs, replaces, changes });
    this.#indexByHash.set(hash, index);
  }

  /** Undefined without ids. */
  encode(): Uint8Array | undefined {
    return this.#claims.length === 0 ? undefined : encodeIdClaims(this.#claims);
  }
}
