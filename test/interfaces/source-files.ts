/** Names that exist only as literals in the source. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

export const ROOT = fileURLToPath(new URL('../..', import.meta.url));

/** Absolute paths of a file, or of the files below a folder, without tests. */
export function sourceFiles(path: string): string[] {
  if (/\.\w+$/.test(path)) return [join(ROOT, path)];
  return readdirSync(join(ROOT, path), { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith('.ts') && !name.endsWith('.test.ts'))
    .map((name) => join(ROOT, path, name));
}

/** The first group of each match in these files and folders. */
export function matchesIn(paths: readonly string[], pattern: RegExp): string[] {
  return paths
    .flatMap(sourceFiles)
    .flatMap((file) => [...readFileSync(file, 'utf8').matchAll(pattern)].map(([, name]) => name!));
}

/** The values of a field that is written as `field: 'a'` or `field: condition ? 'a' : 'b'`. */
export function valuesOfField(paths: readonly string[], field: string): string[] {
  const value = new RegExp(`\\b${field}: (?:[^,?\\n]+\\? )?('[a-z-]+'(?: : '[a-z-]+')?)`, 'g');
  return matchesIn(paths, value).flatMap((text) => text.match(/[a-z-]+/g) ?? []);
}
