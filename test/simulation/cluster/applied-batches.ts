/** Every batch that was applied in a run, including deleted ones. Copies are checked against it. */
import { storedBaseOffset, storedNextOffset, storedSizeBytes } from '../../../src/broker/partition/log/stored-batch.ts';
import { crc32c } from '../../../src/std/crc32c.ts';
import type { KeyedHistory } from './combined/keyed-history.ts';

interface Batch {
  readonly next: number;
  readonly checksum: number;
}

/** The first byte after the fields that apply stamps into a batch. */
const UNSTAMPED_AT = 16;

export class AppliedBatches {
  /** Group → base offset → batch. */
  readonly #batches = new Map<number, Map<number, Batch>>();
  readonly #ends = new Map<number, number>();
  readonly #compactedTo = new Map<number, number>();
  readonly #sources = new Map<number, number>();
  readonly #keyed: (groupId: number) => KeyedHistory | undefined;

  /** `keyed`: the history of a group that may be compacted. */
  constructor(keyed: (groupId: number) => KeyedHistory | undefined = () => undefined) {
    this.#keyed = keyed;
  }

  /** Also works for a restored copy. */
  keyedHistoryOf(groupId: number): KeyedHistory | undefined {
    return this.#keyed(this.#sources.get(groupId) ?? groupId);
  }

  /** The caller reuses `bytes`. */
  add(groupId: number, baseOffset: number, bytes: Uint8Array): void {
    const batches = this.#batches.get(groupId) ?? new Map<number, Batch>();
    this.#batches.set(groupId, batches);
    const next = baseOffset + storedNextOffset(bytes, 0) - storedBaseOffset(bytes, 0);
    batches.set(baseOffset, { next, checksum: checksumOf(bytes, 0) });
    this.#ends.set(groupId, next);
  }

  /** Records that group `to` starts with the batches of group `from`, up to `end`. */
  copied(from: number, to: number, end: number): void {
    if (this.#batches.has(to)) return;
    this.#batches.set(to, new Map([...(this.#batches.get(from) ?? [])].filter(([, { next }]) => next <= end)));
    this.#ends.set(to, end);
    this.#sources.set(to, from);
  }

  isCopy(groupId: number): boolean {
    return this.#sources.has(groupId);
  }

  endOf(groupId: number): number {
    return this.#ends.get(groupId) ?? 0;
  }

  didCompact(groupId: number, to: number): void {
    this.#compactedTo.set(groupId, Math.max(to, this.#compactedTo.get(groupId) ?? 0));
  }

  /** Describes the error in a copy of the batches in [base, next), if there is one. */
  flawOf(groupId: number, { base, next }: { readonly base: number; readonly next: number }, copy: Uint8Array) {
    const history = this.keyedHistoryOf(groupId);
    const compactedTo = this.isCopy(groupId) ? (this.#compactedTo.get(groupId) ?? 0) : 0;
    if (history !== undefined && history.compactedTo + compactedTo > 0)
      return history.flawOfBatches({ from: base, to: next }, copy, { compactedTo, end: this.endOf(groupId) });
    const batches = this.#batches.get(groupId);
    let offset = base;
    for (let at = 0; at < copy.length; at += storedSizeBytes(copy, at)) {
      const batch = batches?.get(offset);
      if (storedBaseOffset(copy, at) !== offset || batch?.checksum !== checksumOf(copy, at)) {
        return `has another batch at offset ${offset} than the log`;
      }
      offset = batch.next;
    }
    return offset === next ? undefined : `ends at ${offset} instead of ${next}`;
  }
}

/** Excludes the fields that apply stamps into a batch. */
function checksumOf(bytes: Uint8Array, at: number): number {
  return crc32c(bytes.subarray(at + UNSTAMPED_AT, at + storedSizeBytes(bytes, at)));
}
