/** Reads fields of a PEM revocation list (RFC 5280, section 5.1). OpenSSL verifies and enforces it. */
import { type BerElement, childrenOf, readBer } from '../key-stores/ber.ts';

const SEQUENCE = 0x30;

/** Returns `nextUpdate`, the second time field, or Infinity if it is absent. */
export function expiryOf(list: string): number {
  const next = fieldsOf(list).filter(isTime)[1];
  if (next === undefined) return Number.POSITIVE_INFINITY;
  const digits = next.contents.toString('latin1');
  const [, year, month, day, hour, minute, second = '00'] =
    /^(\d{2}|\d{4})(\d{2})(\d{2})(\d{2})(\d{2})(\d{2})?Z$/.exec(digits) ?? [];
  const century = year?.length !== 2 ? '' : Number(year) < 50 ? '20' : '19';
  return Date.parse(`${century}${year}-${month}-${day}T${hour}:${minute}:${second}Z`);
}

/** Serial numbers in hex. The optional list follows the time fields. */
export function revokedSerialsOf(list: string): string[] {
  const fields = fieldsOf(list);
  const entries = fields[fields.findLastIndex(isTime) + 1];
  if (entries?.tag !== SEQUENCE) return [];
  return childrenOf(entries).map((entry) => readBer(entry.contents).contents.toString('hex'));
}

function fieldsOf(list: string): BerElement[] {
  const bytes = Buffer.from(list.replace(/-----[A-Z0-9 ]+-----/g, ''), 'base64');
  return childrenOf(childrenOf(readBer(bytes))[0]!);
}

function isTime({ tag }: BerElement): boolean {
  return tag === 0x17 || tag === 0x18;
}
