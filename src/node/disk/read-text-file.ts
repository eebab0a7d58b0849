import { readFileSync, statSync } from 'node:fs';
import { decodeText, NOT_TEXT } from '../../std/decode-text.ts';

/** Cached, because a pipe such as `<(…)` can be read only once. */
const pipes = new Map<string, Buffer>();

/** Synchronous, for short-lived commands. Error messages are user-facing. */
export function readTextFile(path: string): string {
  const text = decodeText(readBytes(path));
  if (text === undefined) throw new Error(`${path} ${NOT_TEXT}`);
  if (text.includes('\uFFFD')) throw new Error(`${path} has characters that are not UTF-8. Save it as UTF-8`);
  return text;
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
