/**
 * Small properties files that are replaced atomically, even across a power loss. A checksum keeps a corrupt line from
 * passing for a configured value.
 */
import { parse, stringify } from 'dot-properties';
import { assert } from '../../std/assert.ts';
import { crc32c } from '../../std/crc32c.ts';
import type { Disk } from '../../std/disk.ts';
import { replaceFile, reserveReplacement } from '../../std/replace-file.ts';
import { IdentityError } from './identity-error.ts';

const CHECKSUM = 'checksum';

/** Far above the size of any file that a broker writes. */
const FILE_BYTES_MAX = 4 * 2 ** 20;

/** Undefined if the file is missing. If it is corrupt, throws an {@link IdentityError} that ends with `remedy`. */
export async function readProperties(
  disk: Pick<Disk, 'sizeOf' | 'openFile'>,
  path: string,
  remedy: string,
  place = 'the data directory (log.dirs)',
): Promise<Map<string, string> | undefined> {
  const size = await disk.sizeOf(path);
  if (size === undefined) return undefined;
  assert(size <= FILE_BYTES_MAX, `${path} has ${size} bytes, which is too large for a properties file`);
  const file = await disk.openFile(path);
  try {
    const properties = parseProperties(await file.read(0, size));
    const stored = properties?.get(CHECKSUM);
    properties?.delete(CHECKSUM);
    if (properties !== undefined && stored === checksumOf(properties)) return properties;
    const what = properties === undefined ? 'it is not a properties file' : mismatch(properties, stored);
    throw new IdentityError(`${path} in ${place} is corrupt: ${what}. ${remedy}`, 'replace');
  } finally {
    await file.close();
  }
}

function parseProperties(bytes: Uint8Array): Map<string, string> | undefined {
  try {
    const tree = parse(new TextDecoder().decode(bytes));
    return new Map(Object.entries(tree).filter((entry): entry is [string, string] => typeof entry[1] === 'string'));
  } catch {
    return undefined;
  }
}

function mismatch(properties: ReadonlyMap<string, string>, stored: string | undefined): string {
  if (stored === undefined) return `it has no ${CHECKSUM}`;
  return `its ${CHECKSUM} is ${stored}, but its content gives ${checksumOf(properties)}, so a line has changed`;
}

/** CRC-32C in hex of the sorted lines, however they are spaced. */
export function checksumOf(properties: ReadonlyMap<string, string>): string {
  const lines = [...properties].map(([key, value]) => `${key}=${value}\n`).sort();
  return crc32c(new TextEncoder().encode(lines.join('')))
    .toString(16)
    .padStart(8, '0');
}

/** Calls for one path must not overlap. It works on a full disk, so that a broker can start and link up there. */
export async function writeProperties(
  disk: Disk,
  path: string,
  properties: ReadonlyMap<string, string>,
): Promise<void> {
  const content = { ...Object.fromEntries(properties), [CHECKSUM]: checksumOf(properties) };
  const bytes = new TextEncoder().encode(`${stringify(content, { lineWidth: null })}\n`);
  await replaceFile(disk, path, bytes);
  await reserveReplacement(disk, path, bytes.length);
}
