/**
 * Scrub and repair requests between replicas. They concern only committed batches, which never change, so they bypass
 * the Raft log and are safe to retry. A response is undefined if the replica does not have all of the range.
 */
import type { RaftGroups } from '../../../raft/raft-group.ts';
import type { BrokerId, GroupId } from '../../../std/brands.ts';
import type { OffsetRange } from '../../../std/offset-range.ts';
import {
  bool,
  group,
  int32,
  int64,
  type Layout,
  optional,
  remainingBytes,
  repeated,
  struct,
  uint32,
  versioned,
} from '../../calls/binary.ts';
import { definePeerService } from '../../calls/peer-service.ts';

const range = struct<OffsetRange>({ from: int64, to: int64 });

/** Returns batches, from the one that starts at the offset. They are sent in pieces, and arrive as one. */
export const READ = definePeerService({
  name: 'partition.read',
  request: versioned(struct({ group, offset: int64, maxBytes: int32 })),
  response: versioned(optional(repeated(remainingBytes))),
});
/** Returns batches, from the first that ends after the offset. */
export const READ_COMPACTED = definePeerService({
  name: 'partition.compacted-read',
  request: versioned(struct({ group, offset: int64, maxBytes: int32, compactedTo: int64 })),
  response: versioned(optional(remainingBytes)),
});
export const DIGEST = definePeerService({
  name: 'partition.digest',
  request: versioned(struct({ group, range, isFullSpeed: bool })),
  response: versioned(optional(struct<RangeDigest>({ sizeBytes: int64, checksum: uint32 }))),
});
export const RESTORE = definePeerService({
  name: 'partition.restore',
  request: versioned(struct({ group, range, source: int32 as Layout<BrokerId> })),
  response: versioned(struct({ hasFailed: bool })),
});

const READ_TIMEOUT_MS = 10_000;
/** Long, because the peer reads at its own scrub rate. */
const DIGEST_TIMEOUT_MS = 120_000;

export interface CompactedPlace {
  readonly offset: number;
  readonly maxBytes: number;
  readonly compactedTo: number;
}

export interface RangeDigest {
  readonly sizeBytes: number;
  readonly checksum: number;
}

/** The client side. Any failure resolves to undefined, and the caller tries another peer or retries later. */
export class ScrubPeers {
  readonly #raft: Pick<RaftGroups, 'request'>;

  constructor(raft: Pick<RaftGroups, 'request'>) {
    this.#raft = raft;
  }

  async read(from: BrokerId, group: GroupId, offset: number, maxBytes: number): Promise<Uint8Array | undefined> {
    const pieces = await READ.call(this.#raft, from, { group, offset, maxBytes }, READ_TIMEOUT_MS).catch(
      () => undefined,
    );
    return pieces && (pieces[0] ?? new Uint8Array(0));
  }

  /** Succeeds only if the peer is compacted at least up to `compactedTo`. */
  readCompacted(from: BrokerId, group: GroupId, place: CompactedPlace): Promise<Uint8Array | undefined> {
    return READ_COMPACTED.call(this.#raft, from, { group, ...place }, READ_TIMEOUT_MS).catch(() => undefined);
  }

  /** The range lies on batch boundaries. */
  digest(of: BrokerId, group: GroupId, range: OffsetRange, isFullSpeed: boolean): Promise<RangeDigest | undefined> {
    return DIGEST.call(this.#raft, of, { group, range, isFullSpeed }, DIGEST_TIMEOUT_MS).catch(() => undefined);
  }

  /** Tells broker `at` to copy the range from `source`. Returns true on success. */
  restore(at: BrokerId, group: GroupId, range: OffsetRange, source: BrokerId): Promise<boolean> {
    return RESTORE.call(this.#raft, at, { group, range, source }, DIGEST_TIMEOUT_MS).then(
      ({ hasFailed }) => !hasFailed,
      () => false,
    );
  }
}
