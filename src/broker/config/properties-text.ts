import { type Pair, parseLines } from 'dot-properties';
import { decodeText, NOT_TEXT } from '../../std/decode-text.ts';
import { RefusedConfigError } from './refused-config-error.ts';

export function decodeProperties(bytes: Uint8Array): string {
  const text = decodeText(bytes);
  if (text === undefined) throw new RefusedConfigError(`The properties file ${NOT_TEXT}`);
  return text;
}

export interface PropertyLines {
  /** The last value of each name. */
  readonly values: ReadonlyMap<string, string>;
  /** The same values as they are written in the file, with their escapes. */
  readonly written: ReadonlyMap<string, string>;
  /** Names that are set to several different values. */
  readonly ambiguous: ReadonlySet<string>;
  /** Numbers of the skipped lines. */
  readonly strayLines: readonly number[];
}

/** Parses as Java does, but skips lines whose name fails `isName`. */
export function readProperties(text: string, isName: (name: string) => boolean = () => true): PropertyLines {
  const values = new Map<string, string>();
  const written = new Map<string, string>();
  const ambiguous = new Set<string>();
  const strayLines: number[] = [];
  const plain = text.replace(/^\uFEFF/, '');
  for (const line of parseLines(plain, true)) {
    if (line.type !== 'PAIR') continue;
    const { key: name, value, range } = line as Required<Pair>;
    if (!isName(name)) {
      strayLines.push(plain.slice(0, range[0]).split(/\r\n?|\n/).length);
      continue;
    }
    if (values.has(name) && values.get(name) !== value) ambiguous.add(name);
    values.set(name, value);
    written.set(name, plain.slice(range[2], range[3]));
  }
  return { values, written, ambiguous, strayLines };
}
