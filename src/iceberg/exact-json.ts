/**
 * JSON with exact 64-bit integers. Snapshot ids from other engines do not fit a JavaScript number, and a commit that
 * asserts a rounded id always fails.
 */

/** A 64-bit integer: a number if that is exact, otherwise a bigint. This canonical form works with `===` and maps. */
export type Long = number | bigint;

export function toLong(value: bigint): Long {
  return value >= Number.MIN_SAFE_INTEGER && value <= Number.MAX_SAFE_INTEGER ? Number(value) : value;
}

export function compareLongs(a: Long, b: Long): number {
  return a < b ? -1 : a > b ? 1 : 0;
}

/** Prefixes a string that stands in for a long integer. */
const TAG = '\u0001long:';
const LONG_NUMBERS = /"(?:[^"\\]|\\.)*"|(?<![\d.eE+-])-?\d{16,}(?![\d.eE])/g;

/** Most documents have no long integer, and can be parsed many times faster. */
const MAYBE_LONG = /(?:^|[:,[])\s*-?(?:\d{17}|9\d{15})/;

export function parseJson(text: string): unknown {
  if (!MAYBE_LONG.test(text)) return JSON.parse(text);
  let hasLong = false;
  const tagged = text.replace(LONG_NUMBERS, (match) => {
    if (match.startsWith('"') || Number.isSafeInteger(Number(match))) return match;
    hasLong = true;
    return `"\\u0001long:${match}"`;
  });
  const value: unknown = JSON.parse(tagged);
  return hasLong ? untag(value) : value;
}

function untag(value: unknown): unknown {
  if (typeof value === 'string') return value.startsWith(TAG) ? BigInt(value.slice(TAG.length)) : value;
  if (typeof value !== 'object' || value === null) return value;
  const object = value as Record<string, unknown>;
  for (const key in object) {
    const member = object[key];
    if (typeof member === 'object' ? member !== null : typeof member === 'string') object[key] = untag(member);
  }
  return value;
}

export function stringifyJson(value: unknown): string {
  try {
    return JSON.stringify(value) ?? 'null';
  } catch {
    // It has a bigint.
    return stringifyExactly(value);
  }
}

function stringifyExactly(value: unknown): string {
  if (typeof value === 'bigint') return value.toString();
  if (typeof value !== 'object' || value === null) return JSON.stringify(value) ?? 'null';
  if (Array.isArray(value)) return `[${value.map(stringifyExactly).join(',')}]`;
  const members: string[] = [];
  for (const [key, member] of Object.entries(value)) {
    if (member !== undefined) members.push(`${JSON.stringify(key)}:${stringifyExactly(member)}`);
  }
  return `{${members.join(',')}}`;
}
