/**
 * The job ids that a batch asks for. A Produce request and the partition's command both carry them in this form.
 *
 *     claims = repeated (index of the record int32 | hash 12 bytes | runAtMs int64, -1 for none
 *                        | mode int8 | windowMs int56, or an offset with the mode `change`)
 *
 * The modes other than `add` need feature level 18.
 */

export const ID_HASH_BYTES = 12;
export const ID_CLAIM_BYTES = 32;
export const ID_CLAIMS_MAX = 16_384;
export const ID_WINDOW_MS_MAX = 366 * 86_400_000;
/** A run-at header has 13 digits. */
const RUN_AT_MS_MAX = 10 ** 13 - 1;
const AT = { hash: 4, runAtMs: 16, mode: 24, windowMs: 24 };
const MODE = { add: 0, replace: 1, change: 2 };

export interface IdClaim {
  /** The position of the job in its batch. */
  readonly index: number;
  readonly hash: Uint8Array;
  /** The job's run-at header. Only with it can a share group tell whether it still owes the job. */
  readonly runAtMs: number | undefined;
  /** How long the id stays taken even if the job is finished. */
  readonly windowMs: number;
  /** The job cancels the one that has its id. */
  readonly replaces: boolean;
  /** With `replaces`: only the job at this offset, and only while it waits for an attempt. The id keeps its window. */
  readonly changes?: number | undefined;
}

/** A claim that the partition has rejected, with the offset of the job that has the id. */
export interface TakenId {
  readonly index: number;
  readonly offset: number;
}

export function encodeIdClaims(claims: readonly IdClaim[]): Uint8Array {
  const bytes = Buffer.allocUnsafe(claims.length * ID_CLAIM_BYTES);
  for (const [row, { index, hash, runAtMs = -1, windowMs, replaces, changes }] of claims.entries()) {
    const at = row * ID_CLAIM_BYTES;
    bytes.writeInt32BE(index, at);
    bytes.set(hash, at + AT.hash);
    writeInt64(bytes, at + AT.runAtMs, runAtMs);
    writeInt64(bytes, at + AT.windowMs, changes ?? windowMs);
    if (replaces) bytes[at + AT.mode] = changes === undefined ? MODE.replace : MODE.change;
  }
  return bytes;
}

export function decodeIdClaims(encoded: Uint8Array): IdClaim[] {
  const bytes = Buffer.from(encoded.buffer, encoded.byteOffset, encoded.length);
  const claims: IdClaim[] = [];
  for (let at = 0; at + ID_CLAIM_BYTES <= bytes.length; at += ID_CLAIM_BYTES) {
    const runAtMs = readInt64(bytes, at + AT.runAtMs);
    const mode = bytes[at + AT.mode]!;
    const replaces = mode === MODE.replace || mode === MODE.change;
    const number = readInt64(bytes, at + AT.windowMs, replaces ? mode * 2 ** 24 : 0);
    claims.push({
      index: bytes.readInt32BE(at),
      hash: encoded.subarray(at + AT.hash, at + AT.hash + ID_HASH_BYTES),
      runAtMs: runAtMs === -1 ? undefined : runAtMs,
      windowMs: mode === MODE.change ? 0 : number,
      replaces,
      changes: mode === MODE.change ? number : undefined,
    });
  }
  return claims;
}

/** Why a client's claims cannot be applied, if they cannot. */
export function idClaimsProblem(encoded: Uint8Array, recordCount: number): string | undefined {
  const count = encoded.length / ID_CLAIM_BYTES;
  if (!Number.isInteger(count) || count < 1 || count > ID_CLAIMS_MAX)
    return `JobIds must have 1 to ${ID_CLAIMS_MAX} entries of ${ID_CLAIM_BYTES} bytes`;
  let previous = -1;
  for (const { index, runAtMs = 0, windowMs } of decodeIdClaims(encoded)) {
    if (index <= previous || index >= recordCount) return 'JobIds must name records of the batch, in ascending order';
    if (runAtMs < 0 || runAtMs > RUN_AT_MS_MAX) return `The time of a job in JobIds must be at most ${RUN_AT_MS_MAX}`;
    if (windowMs < 0 || windowMs > ID_WINDOW_MS_MAX)
      return `The window of a job id must be 0 to ${ID_WINDOW_MS_MAX} ms`;
    previous = index;
  }
  return undefined;
}

function writeInt64(bytes: Buffer, at: number, value: number): void {
  bytes.writeInt32BE(Math.floor(value / 2 ** 32), at);
  bytes.writeUInt32BE(value >>> 0, at + 4);
}

/** `flags` are the bits of the upper half that do not belong to the number. */
function readInt64(bytes: Buffer, at: number, flags = 0): number {
  return (bytes.readInt32BE(at) - flags) * 2 ** 32 + bytes.readUInt32BE(at + 4);
}
