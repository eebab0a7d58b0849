import { BackupDamageError, type BackupFolder } from '../remote/backup/backup-folder.ts';
import type { ObjectRange } from '../remote/backup/point.ts';
import { readInPieces } from '../remote/backup/read-in-pieces.ts';

/** Reads the range, and says how it is missing or corrupt, if it is. Rejects if the object store fails. */
export async function findDamage(folder: BackupFolder, place: ObjectRange): Promise<string | undefined> {
  try {
    for await (const _ of readInPieces(folder, place));
    return undefined;
  } catch (error) {
    if (error instanceof BackupDamageError) return error.message;
    throw error;
  }
}
