/** The partition commands of share groups. Their bodies have the fields below, in this order. */

import type { Handling } from '../../../kafka-protocol/jobs-api.ts';
import { binary, compactString, int32, int64, list, optional, repeated, struct, uvarint } from '../../calls/binary.ts';
import type { Codec } from '../../calls/peer-service.ts';
import { COMMON_BYTES, commandHeader } from '../command-header.ts';
import { delayBlock, type Rescheduling } from './delay-block.ts';
import { handling } from './letter-marks.ts';
import { type Settlement, settlement } from './settlement.ts';
import type { MarkedLetter } from './share-state.ts';
import { type ShareTraits, shareTraits } from './share-traits.ts';

interface Bodies {
  /** Does nothing if the group has started already. */
  start: { readonly groupId: string; readonly offset: number };
  reset: { readonly groupId: string; readonly offset: number };
  delete: { readonly groupId: string };
  settle: {
    readonly groupId: string;
    /** See {@link ShareState.epoch}. */
    readonly epoch: number;
    /** The cluster's time, from which a backoff counts. */
    readonly atMs: number;
    /** See {@link ShareState.metadataIndex}. */
    readonly metadataIndex: number;
    readonly settlements: readonly Settlement[];
  };
  /** It is rejected if the log start has moved, because that changes the blocks too. */
  reschedule: Omit<Bodies['settle'], 'settlements'> & { readonly logStartOffset: number } & Rescheduling;
  /** All letters are marked, or none. They are of different jobs. */
  mark: Omit<Bodies['settle'], 'settlements'> & {
    readonly how: Handling;
    readonly letters: readonly MarkedLetter[];
  };
  forgetMarks: { readonly groupId: string; readonly beforeMs: number };
  /** These need feature level 18. A trait that is set stays set. */
  addTraits: { readonly groupId: string; readonly traits: ShareTraits };
  /** Retention has deleted this many of the group's open dead letters. */
  loseLetters: { readonly groupId: string; readonly count: number; readonly atMs: number };
  /** Like `start`, but the group remembers that it has skipped the records before the offset. */
  startLater: Bodies['start'];
}

export type ShareChange = { [Kind in keyof Bodies]: { readonly kind: Kind } & Bodies[Kind] }[keyof Bodies];

const FIRST_KIND = 60;
const KINDS = [
  'start',
  'reset',
  'delete',
  'settle',
  'reschedule',
  'mark',
  'forgetMarks',
  'addTraits',
  'loseLetters',
  'startLater',
] as const;
const groupId = compactString;
const settlements = repeated(settlement);
const spans = list(struct({ from: int64, to: int64 }));
const BODIES: { readonly [Kind in keyof Bodies]: Codec<Bodies[Kind]> } = {
  start: binary(struct({ groupId, offset: int64 })),
  startLater: binary(struct({ groupId, offset: int64 })),
  reset: binary(struct({ groupId, offset: int64 })),
  delete: binary(struct({ groupId })),
  settle: binary(struct({ groupId, epoch: int64, atMs: int64, metadataIndex: int64, settlements })),
  reschedule: binary(
    struct({
      groupId,
      epoch: int64,
      atMs: int64,
      metadataIndex: int64,
      logStartOffset: int64,
      blocks: list(delayBlock),
      deferred: spans,
      promoted: spans,
      deleted: int32,
    }),
  ),
  mark: binary(
    struct({
      groupId,
      epoch: int64,
      atMs: int64,
      metadataIndex: int64,
      how: handling,
      letters: list(struct<MarkedLetter>({ offset: int64, round: uvarint, runAtMs: optional(int64) })),
    }),
  ),
  forgetMarks: binary(struct({ groupId, beforeMs: int64 })),
  addTraits: binary(struct({ groupId, traits: shareTraits })),
  loseLetters: binary(struct({ groupId, count: int64, atMs: int64 })),
};

/** The header has no time, because the partition's time tells retention when it was last written to. */
export function encodeShareCommand(change: ShareChange): Uint8Array {
  const body = BODIES[change.kind].encode(change as never);
  const bytes = commandHeader(FIRST_KIND + KINDS.indexOf(change.kind), -1, body.length);
  bytes.set(body, COMMON_BYTES);
  return bytes;
}

/** Undefined for other commands. */
export function decodeShareChange(payload: Uint8Array): ShareChange | undefined {
  const kind = KINDS[payload[1]! - FIRST_KIND];
  return kind && ({ kind, ...BODIES[kind].decode(payload.subarray(COMMON_BYTES)) } as ShareChange);
}
