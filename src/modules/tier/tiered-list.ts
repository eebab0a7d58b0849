/**
 * A list of tiered extents. It has the format of `backup/extent-list.ts`, so recovery points can refer to it too.
 *
 *     notes = for each extent: max timestamp int64 | added int64
 */
import {
  agedFromMs,
  type ExtentList,
  type HeldExtent,
  objectBytes,
  parseTieredKey,
  type TieredPartition,
  tieredKey,
} from '../../broker/partition/tier/tiered-extent.ts';
import { ByteReader } from '../../kafka-protocol/byte-reader.ts';
import { ByteWriter } from '../../kafka-protocol/byte-writer.ts';
import { decodeList, encodeList, type ListedExtent } from '../bucket/extent-list.ts';
import { TIERED_LEVEL } from '../bucket/tiered-extents.ts';

/** A rebuilt list does not know when its extents were added. They get the latest such time, so none expires early. */
export const NOT_NOTED = -2;

export interface TieredList {
  readonly list: ExtentList;
  readonly bytes: Uint8Array;
}

export function encodeTieredList(
  partition: TieredPartition,
  { term, nonce }: Pick<ExtentList, 'term' | 'nonce'>,
  extents: readonly HeldExtent[],
): TieredList {
  const notes = new ByteWriter();
  for (const { maxTimestampMs, addedMs } of extents) {
    notes.int64(maxTimestampMs);
    notes.int64(addedMs);
  }
  const { bytes, checksum } = encodeList(asListed(partition, extents), notes.finish());
  const ages = extents.map(agedFromMs);
  const added = extents.map(({ addedMs }) => addedMs);
  const list: ExtentList = {
    isList: true,
    count: extents.length,
    base: extents[0]!.base,
    next: extents.at(-1)!.next,
    term,
    nonce,
    sizeBytes: extents.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0),
    listBytes: bytes.length,
    checksum,
    maxTimestampMs: Math.max(...extents.map(({ maxTimestampMs }) => maxTimestampMs)),
    agedFromMs: ages.includes(-1) ? Number.MAX_SAFE_INTEGER : Math.max(...ages),
    addedMs: Math.max(...added),
  };
  return { list, bytes };
}

export function asListed(partition: TieredPartition, extents: readonly HeldExtent[]): ListedExtent[] {
  return extents.map((extent) => {
    const { base, next, sizeBytes, checksum } = extent;
    const key = tieredKey(partition, extent);
    return { key, position: 0, base, next, sizeBytes, checksum, level: TIERED_LEVEL, objectBytes: objectBytes(extent) };
  });
}

/** Undefined if the bytes are corrupt or are another list. */
export function decodeTieredList(bytes: Uint8Array, list: ExtentList): HeldExtent[] | undefined {
  const decoded = decodeList(bytes, list.checksum);
  if (decoded === undefined) return undefined;
  const notes = new ByteReader(decoded.notes);
  return decoded.extents.map(({ key, base, next, sizeBytes, checksum, objectBytes }) => {
    const { term, nonce } = parseTieredKey(key)!;
    const maxTimestampMs = notes.int64();
    const noted = notes.int64();
    const addedMs = noted === NOT_NOTED ? list.addedMs : noted;
    return {
      base,
      next,
      term,
      nonce,
      sizeBytes,
      indexBytes: objectBytes - sizeBytes,
      checksum,
      maxTimestampMs,
      addedMs,
    };
  });
}
