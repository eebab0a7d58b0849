const TOKEN = /\s*("[^"\\]*(?:\\.[^"\\]*)*"|\{\s*\}|\[\s*\]|[{}[\],:]|-?\d[\d.eE+-]*|true|false|null)\s*/y;
/** Deeper levels are not indented further: a megabyte of brackets would become a terabyte of spaces. */
const DEPTH_MAX = 16;

/**
 * Indents JSON as text. It is never parsed, so 64-bit numbers, the order of keys and repeated keys stay as written.
 * Undefined for other text. `isCut`: it may end anywhere.
 */
export function indentJson(text: string, isCut: boolean): string | undefined {
  if (!/^\s*[{[]/.test(text) || !(isCut || isJson(text))) return undefined;
  let [indented, depth, at] = ['', 0, 0];
  const line = (): string => `\n${'  '.repeat(Math.min(depth, DEPTH_MAX))}`;
  do {
    TOKEN.lastIndex = at;
    const token = TOKEN.exec(text)?.[1];
    if (token === undefined) break;
    at = TOKEN.lastIndex;
    const [opens, closes] = [token === '{' || token === '[', token === '}' || token === ']'];
    depth += Number(opens) - Number(closes);
    indented += closes ? line() + token : token + (opens || token === ',' ? line() : token === ':' ? ' ' : '');
  } while (depth > 0);
  // What is left is the token in which the text was cut.
  const rest = text.slice(at);
  return rest.startsWith('"') || rest.length < 'false'.length ? indented + rest : undefined;
}

/** A record that only looks like JSON is often why a consumer fails, so it is shown as it is. */
function isJson(text: string): boolean {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}
