/**
 * Objects of a bucket, or files of a folder that stands for one: whole, found by their key, readable the moment that a write
 * of them was answered.
 *
 * Whether a write that was not answered took place is unknown, and it may still take place. Conditions on anything but existence
 * are not used: stores get them wrong more often. Keys follow the rules of `object-key.ts`. Content must not change until the
 * call settles.
 */
export interface ObjectStore {
  /** What the objects' addresses begin with, for everybody who reads them: `s3://BUCKET` or `file:///FOLDER`. A key follows behind a slash. */
  readonly location: string;
  /** `exists`: somebody else has made it already, or an earlier call that was not answered, and nothing changed. */
  create(key: string, content: readonly Uint8Array[]): Promise<'created' | 'exists'>;
  /** Creates it or replaces it as a whole. An earlier call that was not answered may replace it again: only for what may be outdated, such as hints. */
  put(key: string, content: readonly Uint8Array[]): Promise<void>;
  /**
   * Undefined: there is none. Up to {@link READ_BYTES_MAX}; more is read in ranges. The answer may be in `memory`, if that has room for it: for who reads much and would have new memory mapped each time. It
   * belongs to the call until that settles.
   */
  read(key: string, range?: ByteRange, memory?: Uint8Array): Promise<Uint8Array | undefined>;
  /** Undefined: there is none. */
  sizeOf(key: string): Promise<number | undefined>;
  /** Objects whose keys begin with `prefix`, in the order of their UTF-8 bytes, behind `after`: a page of up to 1,000. */
  list(prefix: string, after?: string): Promise<ObjectPage>;
  /** Resolves when none of them exists any more. */
  remove(keys: readonly string[]): Promise<void>;
}

/** It may reach beyond the end, and gives what there is. */
export interface ByteRange {
  /** Below 0: so many bytes from the end, up to the end. */
  readonly from: number;
  /** Exclusive. */
  readonly to?: number;
}

export interface StoredObject {
  readonly key: string;
  readonly sizeBytes: number;
  readonly modifiedMs: number;
}

export interface ObjectPage {
  readonly objects: readonly StoredObject[];
  readonly isLast: boolean;
}

export const OBJECTS_PER_PAGE = 1000;
export const READ_BYTES_MAX = 2 ** 30;

/**
 * Why a call failed, after its retries. `unavailable`: no answer in time, or the store is busy, full or ill; it may have happened.
 * `denied`: credentials or rights. `refused`: the store does not take such a request, ever.
 */
export type ObjectStoreErrorKind = 'unavailable' | 'denied' | 'refused';

/** Opens the address of backups, with the credentials of this broker. `prefix`: in front of all keys; empty, or with a slash at its end. */
export type OpenStore = (address: string) => Promise<{ readonly store: ObjectStore; readonly prefix: string }>;

export class ObjectStoreError extends Error {
  override name = 'ObjectStoreError';
  readonly kind: ObjectStoreErrorKind;
  /** There is no room, or a quota is used up: `unavailable` until somebody does something about it. */
  readonly isFull: boolean;

  constructor(
    kind: ObjectStoreErrorKind,
    message: string,
    { isFull = false, ...options }: ErrorOptions & { readonly isFull?: boolean } = {},
  ) {
    super(message, options);
    this.kind = kind;
    this.isFull = isFull;
  }
}
