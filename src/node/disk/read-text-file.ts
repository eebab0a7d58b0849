import { readFileSync, statSync } from 'node:fs';
import { decodeText, NOT_TEXT } from '../../std/decode-text.ts';

/** A pipe, as of `<(…)`, is empty when it is read again. */
const pipes = new Map<string, Buffer>();

/** For commands, which read a file or two and end. Throws an error for people. */
export function readTextFile(path: string): string {
  const bytes = readBytes(path);
  const text = decodeText(bytes);
  if (text === undefined) throw new Error(`${path} ${NOT_TEXT}`);
  // What is not UTF-8 is read as Java reads properties.
  return text.includes('\uFFFD') && !bytes.includes(0) ? bytes.toString('latin1').replace(/^\xef\xbb\xbf/, '') : text;
}

function readBytes(path: string): Buffer {
  try {
    const bytes = pipes.get(path) ?? readFileSync(path);
    if (!statSync(path).isFile()) pipes.set(path, bytes);
    return bytes;
  } catch (error) {
    throw new Error(`${path} can not be read (${(error as NodeJS.ErrnoException).code})`);
  }
}
