/** Commands that Flotilla suggests for a shell. Clients choose the names in them, so every name passes through here. */

import { toHex } from './hex.ts';
import { printable } from './printable.ts';

/** An operand is a name that is not the value of a flag. It may start with a dash. */
export type Word = string | number | { readonly operand: string };

/** `flotilla` with these arguments, on one line. */
export function flotillaCommand(...words: readonly Word[]): string {
  return ['flotilla', ...shellWords(words)].join(' ');
}

/** Quoted. Operands that would be taken for flags move to the end, after `--`. */
export function shellWords(words: readonly Word[]): string[] {
  const texts = words.map((word) => quoted(typeof word === 'object' ? word.operand : `${word}`));
  const first = words.findIndex((word) => typeof word === 'object' && word.operand.startsWith('-'));
  if (first < 0) return texts;
  const flag = words.findIndex((word, at) => at > first && typeof word === 'string' && word.startsWith('--'));
  const operands = texts.splice(first, (flag < 0 ? words.length : flag) - first);
  return [...texts, '--', ...operands];
}

function quoted(word: string): string {
  if (/^[\w.,:@/+-][\w.,:=@/+-]*$/.test(word)) return word;
  // A backslash stands outside the quotes, too, because fish gives it a meaning inside them.
  if (printable(word) === word) return `'${word.replace(/['\\]/g, "'\\$&'")}'`;
  // Control characters must not reach the terminal. A shell without $'…' still sees one harmless word.
  const escaped = (special: string): string => toHex(new TextEncoder().encode(special)).replace(/../g, '\\x$&');
  return `$'${word.replace(/[\p{Cc}\p{Bidi_Control}\p{Zl}\p{Zp}'\\]/gu, escaped)}'`;
}
