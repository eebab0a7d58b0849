/**
 * Combines checksums without reading the data again. The CRC-32C of a followed by b is
 * `crc32cShifted(crc32c(a), b.length) ^ crc32c(b)`.
 *
 * A CRC is a polynomial over GF(2) modulo the generator. Each following byte multiplies it by x^8. Bit 31 is x^0.
 */
import { violated } from './assert.ts';

/** Reversed form of the polynomial 0x1EDC6F41. */
const POLYNOMIAL = 0x82f63b78;
/** x^0. */
const ONE = 0x8000_0000;

/** Built on first use, because few lengths are large. */
const tables: Int32Array[] = [];

/** The contribution of `crc` when `length` more bytes follow. */
export function crc32cShifted(crc: number, length: number): number {
  if (!(Number.isSafeInteger(length) && length >= 0 && length < 2 ** 32)) violated(`Not a length: ${length}`);
  let shifted = crc;
  for (let bit = 0, rest = length; rest !== 0; bit++, rest >>>= 1) {
    if ((rest & 1) !== 0) shifted = shiftedBy(tables[bit] ?? crc32cShift(bit), shifted);
  }
  return shifted >>> 0;
}

/** The table that shifts a checksum by 2^`bit` bytes, for {@link shiftedBy}. */
export function crc32cShift(bit: number): Int32Array {
  for (let next = tables.length; next <= bit; next++) {
    // Shifting x^0 yields the table's factor.
    const half = next === 0 ? 0 : shiftedBy(tables[next - 1]!, ONE);
    tables.push(buildTable(next === 0 ? ONE >>> 8 : multiply(half, half)));
  }
  return tables[bit]!;
}

/** Like {@link crc32cShifted}, for loops that always shift by the same length. The result is signed. */
export function shiftedBy(shift: Int32Array, crc: number): number {
  return (
    shift[crc & 0xff]! ^
    shift[0x100 | ((crc >>> 8) & 0xff)]! ^
    shift[0x200 | ((crc >>> 16) & 0xff)]! ^
    shift[0x300 | (crc >>> 24)]!
  );
}

/** Each byte of a checksum is shifted separately: 256 entries per byte, lowest byte first. */
function buildTable(factor: number): Int32Array {
  const table = new Int32Array(4 * 256);
  for (let byte = 0; byte < 4; byte++) {
    for (let value = 1; value < 256; value++) {
      const lowest = value & -value;
      const at = byte * 256;
      table[at + value] =
        value === lowest ? multiply(factor, value << (8 * byte)) : table[at + lowest]! ^ table[at + (value ^ lowest)]!;
    }
  }
  return table;
}

/** Product of two polynomials modulo the generator. */
function multiply(a: number, b: number): number {
  let product = 0;
  for (let factor = a | 0, shifted = b | 0; factor !== 0; factor <<= 1) {
    if (factor < 0) product ^= shifted;
    shifted = (shifted & 1) !== 0 ? (shifted >>> 1) ^ POLYNOMIAL : shifted >>> 1;
  }
  return product;
}
