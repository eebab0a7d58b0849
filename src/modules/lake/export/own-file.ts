import type { Random } from '../../../std/environment.ts';
import { toHex } from '../../../std/hex.ts';

const OWN_FILE = /\/data\/[0-9a-f]{32}\.parquet$/;

/** The name's pattern distinguishes our files from those of other engines, which we do not merge. */
export function newFilePath(location: string, random: Random): string {
  return `${location}/data/${toHex(random.bytes(16))}.parquet`;
}

export function isOwnFile(path: string): boolean {
  return OWN_FILE.test(path);
}
