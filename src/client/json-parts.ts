/** Splits a valid JSON object or array at its top-level commas and colons. */
export function partsOf(json: string): string[] {
  const parts: string[] = [];
  let start = 1;
  let depth = 0;
  let isInString = false;
  for (let at = 1; at < json.length - 1; at++) {
    const character = json[at];
    if (character === '\\') at++;
    else if (character === '"') isInString = !isInString;
    else if (isInString) continue;
    else if (character === '{' || character === '[') depth++;
    else if (character === '}' || character === ']') depth--;
    else if (depth === 0 && (character === ',' || character === ':')) {
      parts.push(json.slice(start, at));
      start = at + 1;
    }
  }
  return [...parts, json.slice(start, -1)].map((part) => part.trim()).filter((part) => part !== '');
}
