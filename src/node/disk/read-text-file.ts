import { readFileSync, statSync } from 'node:fs';
import { decodeText, NOT_TEXT } from '../../std/decode-text.ts';

/** Cached, because a pipe such as `<(…)` can be read only once. */
const pipes = new Map<string, Buffer>();

/** Synchronous, for short-lived commands. Error messages are user-facing. */
export function readTextFile(path: string): string {
  const bytes = readBytes(path);
  const text = decodeText(bytes);
  if (text === undefined) throw new Error(`${path} ${NOT_TEXT}`);
  // Fall back to Latin-1, as Java uses for properties.
  return text.includes('\uFFFD') && !bytes.includes(0) ? bytes.toString('latin1').replace(/^\xef\xbb\xbf/, '') : text;
}

function readBytes(path: string): Buffer {
  try {
    const bytes = pipes.get(path) ?? readFileSync(path);
    if (!statSync(path).isFile()) pipes.set(path, bytes);
    return bytes;
  } catch (error) {
    throw new Error(`${path} cannot be read (${(error as NodeJS.ErrnoException).code})`);
  }
}
