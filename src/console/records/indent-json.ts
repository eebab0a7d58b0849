import { isJson } from '../../std/is-json.ts';

const TOKEN = /\s*("[^"\\]*(?:\\.[^"\\]*)*"|\{\s*\}|\[\s*\]|[{}[\],:]|-?\d[\d.eE+-]*|true|false|null)\s*/y;
/** Deeper levels are not indented further: a megabyte of brackets would become a terabyte of spaces. */
const DEPTH_MAX = 16;

/**
 * Indents JSON textually, so 64-bit numbers, key order and duplicate keys are preserved. Returns undefined for other
 * text. `isCut` means that the text may be truncated anywhere.
 */
export function indentJson(text: string, isCut: boolean): string | undefined {
  if (!/^\s*[{[]/.test(text) || !(isCut || isJson(text))) return undefined;
  let indented = '';
  let depth = 0;
  let at = 0;
  const line = (): string => `\n${'  '.repeat(Math.min(depth, DEPTH_MAX))}`;
  do {
    TOKEN.lastIndex = at;
    const token = TOKEN.exec(text)?.[1];
    if (token === undefined) break;
    at = TOKEN.lastIndex;
    const opens = token === '{' || token === '[';
    const closes = token === '}' || token === ']';
    depth += Number(opens) - Number(closes);
    indented += closes ? line() + token : token + (opens || token === ',' ? line() : token === ':' ? ' ' : '');
  } while (depth > 0);
  // The remainder must be a truncated token.
  const rest = text.slice(at);
  return rest.startsWith('"') || rest.length < 'false'.length ? indented + rest : undefined;
}
