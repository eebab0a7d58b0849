/** Collects the job ids of a batch. A second job with the same id stays out of it, and shares the first one's outcome. */
import { encodeIdClaims, ID_CLAIMS_MAX, type IdClaim } from '../kafka-protocol/id-claims.ts';

export interface RecordClaim extends Omit<IdClaim, 'index' | 'hash'> {
  /** One character for each byte. */
  readonly hash: string;
}

export class BatchClaims {
  readonly #byHash = new Map<string, IdClaim>();

  get isFull(): boolean {
    return this.#byHash.size >= ID_CLAIMS_MAX;
  }

  /** The position of the record that has this id already. */
  indexOf({ hash }: RecordClaim): number | undefined {
    return this.#byHash.get(hash)?.index;
  }

  add({ hash, runAtMs, windowMs }: RecordClaim, index: number): void {
    this.#byHash.set(hash, { index, hash: Buffer.from(hash, 'latin1'), runAtMs, windowMs });
  }

  /** Undefined without ids. */
  encode(): Uint8Array | undefined {
    return this.#byHash.size === 0 ? undefined : encodeIdClaims([...this.#byHash.values()]);
  }
}
