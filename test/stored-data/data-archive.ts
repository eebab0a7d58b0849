/** Packs a data directory into one file, which is small because the WAL is mostly zeros. */
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { brotliCompressSync, brotliDecompressSync } from 'node:zlib';

export function packDirectory(directory: string): Uint8Array {
  const files: Record<string, string> = {};
  for (const entry of readdirSync(directory, { recursive: true, withFileTypes: true })) {
    const path = join(entry.parentPath, entry.name);
    if (entry.isFile()) files[relative(directory, path)] = readFileSync(path, 'base64');
  }
  return brotliCompressSync(JSON.stringify(files));
}

export function unpackDirectory(archive: Uint8Array, directory: string): void {
  const files = JSON.parse(brotliDecompressSync(archive).toString()) as Record<string, string>;
  for (const [path, content] of Object.entries(files)) {
    mkdirSync(dirname(join(directory, path)), { recursive: true });
    writeFileSync(join(directory, path), content, 'base64');
  }
}
