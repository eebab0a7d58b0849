/** Compares a row of a JSON table with the value that it came from, without any of the export's code. */
import { isDeepStrictEqual } from 'node:util';
import type { Row } from '../../src/parquet/parquet-reader.ts';

const OWN = /^_kafka_(partition|offset|timestamp|key|headers|rest|tombstone)$/;
const TOKEN = /"(?:[^"\\]|\\.)*"|(-?)(\d+)(?:\.(\d+))?(?:[eE]([+-]?\d+))?/gs;
const NUMBER = '\u0001number ';

/** Like JSON.parse, but each number becomes a marked string with its exact value. */
function parseExactly(text: string): unknown {
  const exact = (token: string, sign?: string, whole?: string, fraction = '', exponent = '0'): string => {
    if (whole === undefined) return token;
    const digits = `${whole}${fraction}`.replace(/^0+/, '');
    const kept = digits.replace(/0+$/, '');
    const power = Number(exponent) - fraction.length + digits.length - kept.length;
    return JSON.stringify(NUMBER + (kept === '' ? '0' : `${sign}${kept}e${power}`));
  };
  return JSON.parse(text.replace(TOKEN, exact));
}

/** Whether the row has every value exactly, and nothing else. `fieldOf` maps a column's name to its field. */
export function isRowOf(text: string | null, row: Row, fieldOf: (column: string) => string): boolean {
  if ((row._kafka_tombstone === true) !== (text === null)) return false;
  const value = parseExactly(text ?? '{}');
  const rest = parseExactly(row._kafka_rest ? textOf(row._kafka_rest) : '{}');
  const cells = Object.entries(row).filter(([name, cell]) => !OWN.test(name) && cell !== null);
  if (typeof value !== 'object' || value === null || Array.isArray(value)) {
    return cells.length === 0 && isDeepStrictEqual(rest, value);
  }
  const fields = new Map(Object.entries(value).filter(([, each]) => each !== null));
  const found = new Map(cells.map(([name, cell]) => [fieldOf(name), readCell(cell, fields.get(fieldOf(name)))]));
  if (found.size < cells.length) return false;
  for (const [name, each] of Object.entries(rest as object)) found.set(name, each);
  return isDeepStrictEqual(new Map([...found].filter(([, each]) => each !== null)), fields);
}

function readCell(cell: unknown, expected: unknown): unknown {
  if (cell instanceof Uint8Array) return typeof expected === 'object' ? parseExactly(textOf(cell)) : textOf(cell);
  // A large double equals an integer with more digits than it prints.
  const asInteger = Number.isInteger(cell) && parseExactly(`${BigInt(cell as number)}`);
  return asInteger !== false && asInteger === expected ? expected : parseExactly(`${cell}`);
}

function textOf(cell: unknown): string {
  return Buffer.from(cell as Uint8Array).toString();
}
