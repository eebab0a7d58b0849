/**
 * Collects the job ids of a batch. A second job with the same id stays out of it and shares the first one's outcome,
 * unless it replaces that one.
 */
import { encodeIdClaims, ID_CLAIMS_MAX, ID_HASH_BYTES, type IdClaim } from '../kafka-protocol/id-claims.ts';

export interface RecordClaim extends Omit<IdClaim, 'index' | 'hash'> {
  /** One character for each byte. */
  readonly hash: string;
}

interface PlacedClaim {
  readonly claim: RecordClaim;
  readonly index: number;
  /** The previous one with the same prefix. */
  readonly earlier: PlacedClaim | undefined;
}

export class BatchClaims {
  readonly #placed: PlacedClaim[] = [];
  /** A map with the hashes as its keys would cost as much as computing them. */
  readonly #lastByPrefix = new Map<number, PlacedClaim>();

  get isFull(): boolean {
    return this.#placed.length >= ID_CLAIMS_MAX;
  }

  /** The position of the record of which this one is a duplicate. */
  indexOf({ hash, replaces }: RecordClaim): number | undefined {
    let placed = replaces ? undefined : this.#lastByPrefix.get(prefixOf(hash));
    while (placed !== undefined && placed.claim.hash !== hash) placed = placed.earlier;
    return placed?.index;
  }

  add(claim: RecordClaim, index: number): void {
    const prefix = prefixOf(claim.hash);
    const placed = { claim, index, earlier: this.#lastByPrefix.get(prefix) };
    this.#placed.push(placed);
    this.#lastByPrefix.set(prefix, placed);
  }

  /** Undefined without ids. */
  encode(): Uint8Array | undefined {
    if (this.#placed.length === 0) return undefined;
    const hashes = Buffer.from(this.#placed.map(({ claim }) => claim.hash).join(''), 'latin1');
    return encodeIdClaims(
      this.#placed.map(({ index, claim: { runAtMs, windowMs, replaces, changes } }, at) => {
        const hash = hashes.subarray(at * ID_HASH_BYTES, (at + 1) * ID_HASH_BYTES);
        return { index, hash, runAtMs, windowMs, replaces, changes };
      }),
    );
  }
}

function prefixOf(hash: string): number {
  return (hash.charCodeAt(0) << 16) | (hash.charCodeAt(1) << 8) | hash.charCodeAt(2);
}
