/** The bytes of a properties file → its lines, whatever editor saved it. */

import { parseLines } from 'dot-properties';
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
  /** Names that have several. */
  readonly ambiguous: ReadonlySet<string>;
}

/** Reads them as Java does. */
export function readProperties(text: string): PropertyLines {
  const values = new Map<string, string>();
  const ambiguous = new Set<string>();
  for (const line of parseLines(text.replace(/^\uFEFF/, ''))) {
    if (typeof line === 'string') continue;
    const [name = '', value = ''] = line;
    if (values.has(name) && values.get(name) !== value) ambiguous.add(name);
    values.set(name, value);
  }
  return { values, ambiguous };
}
