/** The partition commands that copy and reopen dead letters. They need feature level 18. */
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import { binary, compactString, int64, list, remainingBytes, struct, uvarint } from '../../calls/binary.ts';
import type { Codec } from '../../calls/peer-service.ts';
import { COMMON_BYTES, commandHeader } from '../command-header.ts';
import { readInt64 } from '../log/stored-batch.ts';
import { isStandIn, type LetterRound } from './letter-marks.ts';
import type { ShareState } from './share-state.ts';

interface Letters {
  readonly groupId: string;
  /** They are of different jobs. */
  readonly letters: readonly LetterRound[];
}

/** The bodies have these fields, in this order. */
interface Bodies {
  /** Marks the letters and appends their records, or does nothing unless all of them are open. */
  copy: Letters & { readonly atMs: number; readonly batch: Uint8Array };
  /** Takes back the marks of the letters whose jobs have not run again. */
  reopen: Letters;
}

export type LetterChange = { [Kind in keyof Bodies]: { readonly kind: Kind } & Bodies[Kind] }[keyof Bodies];
export type LetterCommand = { readonly kind: 'letters'; readonly timeMs: number; readonly change: LetterChange };

const FIRST_KIND = 75;
const KINDS = ['copy', 'reopen'] as const;
const LETTERS = { groupId: compactString, letters: list(struct<LetterRound>({ offset: int64, round: uvarint })) };
const BODIES: { readonly [Kind in keyof Bodies]: Codec<Bodies[Kind]> } = {
  copy: binary(struct({ ...LETTERS, atMs: int64, batch: remainingBytes })),
  reopen: binary(struct(LETTERS)),
};

export function encodeLetterCommand(change: LetterChange, timeMs: number): Uint8Array {
  const body = BODIES[change.kind].encode(change as never);
  return Buffer.concat([commandHeader(FIRST_KIND + KINDS.indexOf(change.kind), timeMs, 0), body]);
}

/** Undefined for other commands. */
export function decodeLetterCommand(payload: Uint8Array): LetterCommand | undefined {
  const kind = KINDS[payload[1]! - FIRST_KIND];
  if (kind === undefined) return undefined;
  const change = { kind, ...BODIES[kind].decode(payload.subarray(COMMON_BYTES)) } as LetterChange;
  return { kind: 'letters', timeMs: readInt64(payload, 2), change };
}

export function applyLetterChange(
  change: LetterChange,
  state: ShareState | undefined,
  append: (batch: Uint8Array) => void,
): ErrorCode {
  if (state === undefined) return ErrorCode.INVALID_RECORD_STATE;
  if (change.kind === 'reopen') {
    const reopened = change.letters.filter((letter) => state.marks.takeBack(letter) && !isStandIn(letter));
    state.handledCount = Math.max(0, state.handledCount - reopened.length);
    return ErrorCode.NONE;
  }
  if (change.letters.some((letter) => state.judge({ ...letter, runAtMs: undefined }, 'resent', 0) !== 'accepted'))
    return ErrorCode.INVALID_RECORD_STATE;
  for (const letter of change.letters) {
    state.mark(letter, 'resent', change.atMs);
    state.mark(letter, 'copied', change.atMs);
  }
  append(change.batch);
  return ErrorCode.NONE;
}
