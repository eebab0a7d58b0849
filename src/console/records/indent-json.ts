const TOKEN = /\s*("[^"\\]*(?:\\.[^"\\]*)*"|\{\s*\}|\[\s*\]|[{}[\],:]|-?\d[\d.eE+-]*|true|false|null)\s*/y;
/** Deeper levels are not indented further: a megabyte of brackets would become a terabyte of spaces. */
const DEPTH_MAX = 16;

/** Indents JSON textually, so 64-bit numbers, key order and duplicate keys are preserved. It may be cut anywhere. */
export function indentJson(text: string): string {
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
  return indented + text.slice(at);
}
