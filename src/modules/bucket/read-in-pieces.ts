import { crc32c } from '../../std/crc32c.ts';
import { BackupDamageError, type BackupFolder } from './backup-folder.ts';
import type { ObjectRange } from './point.ts';

const READ_BYTES = 4 * 2 ** 20;

/** Streams a large range. A wrong checksum throws a {@link BackupDamageError} only after the last piece. */
export async function* readInPieces(folder: BackupFolder, place: ObjectRange): AsyncGenerator<Uint8Array> {
  const { key, position, sizeBytes, checksum } = place;
  const end = position + sizeBytes;
  let actual = 0;
  for (let from = position; from < end; from += READ_BYTES) {
    const to = Math.min(end, from + READ_BYTES);
    const bytes = await folder.store.read(folder.keyOf(key), { from, to });
    if (bytes?.length !== to - from) throw new BackupDamageError(`${folder.addressOf(key)} is missing or truncated`);
    actual = crc32c(bytes, actual);
    yield bytes;
  }
  if (actual !== checksum) {
    throw new BackupDamageError(`${folder.addressOf(key)} is corrupt between bytes ${position} and ${end}`);
  }
}
