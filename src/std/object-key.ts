/** The keys that every object store preserves, and the order in which stores list them. */
import { ObjectStoreError } from './object-store.ts';

/** As in S3. */
const KEY_BYTES_MAX = 1024;
/** XML responses cannot carry control characters, and UTF-8 cannot carry lone surrogates. */
// biome-ignore lint/suspicious/noControlCharactersInRegex: they are what it looks for
const UNFIT = /[\u0000-\u001f\u007f]|\p{Surrogate}/u;

/** Throws an {@link ObjectStoreError} for a key that a folder cannot hold or that an intermediary would rewrite. */
export function checkObjectKey(key: string): void {
  const problem = problemOf(key);
  if (problem !== undefined) throw new ObjectStoreError('refused', `The key ${JSON.stringify(key)} ${problem}`);
}

function problemOf(key: string): string | undefined {
  if (key === '') return 'is empty';
  if (UNFIT.test(key)) return 'has control characters or unpaired surrogates';
  if (Buffer.byteLength(key) > KEY_BYTES_MAX) return `is longer than ${KEY_BYTES_MAX} bytes`;
  if (key.split('/').some((part) => part === '' || part === '.' || part === '..')) {
    return "has a part between slashes that is empty, '.' or '..'";
  }
  return undefined;
}

/** Compares UTF-8 bytes. JavaScript's own order differs: it puts characters above U+FFFF before U+E000. */
export function compareObjectKeys(a: string, b: string): number {
  const end = Math.min(a.length, b.length);
  for (let i = 0; i < end; i++) {
    const ofA = a.charCodeAt(i);
    const ofB = b.charCodeAt(i);
    if (ofA !== ofB) return rankOf(ofA) - rankOf(ofB);
  }
  return a.length - b.length;
}

function rankOf(codeUnit: number): number {
  if (codeUnit >= 0xe000) return codeUnit - 0x800;
  return codeUnit >= 0xd800 ? codeUnit + 0x2000 : codeUnit;
}
