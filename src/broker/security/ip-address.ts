/**
 * IP addresses are compared as numbers, or a DENY rule could miss another notation: Java writes `0:0:0:0:0:0:0:1` for
 * `::1`, and a dual-stack socket reports `::ffff:10.0.0.1` for `10.0.0.1`.
 */
import ipaddr from 'ipaddr.js';

const BITS = 128;
const IPV4_BITS = 32;

/** A CIDR range or a single address. */
export interface AddressRange {
  readonly first: bigint;
  readonly prefixLength: number;
}

/** Returns 128 bits, with IPv4 mapped into `::ffff:0:0/96`, or undefined if `text` is invalid. */
export function parseAddress(text: string): bigint | undefined {
  const address = text.includes(':') ? text.replace(/%.*$/, '') : `::ffff:${text}`;
  const last = address.slice(address.lastIndexOf(':') + 1);
  // Leading zeros are rejected, because some parsers read them as octal.
  const hasIpv4 = last.includes('.') || !text.includes(':');
  if (!ipaddr.IPv6.isValid(address) || (hasIpv4 && !ipaddr.IPv4.isValidFourPartDecimal(last))) return undefined;
  // ipaddr.js would take ::10.0.0.1 for ::ffff:10.0.0.1.
  const { parts } = ipaddr.IPv6.parse(address === `::${last}` ? `0${address}` : address);
  return parts.reduce((sum, part) => (sum << 16n) | BigInt(part), 0n);
}

/** `10.0.0.1`, `::1`, `10.0.0.0/8` or `fd00::/8`. */
export function parseAddressRange(text: string): AddressRange | undefined {
  const [, address = '', bits] = /^([^/]+)(?:\/(\d{1,3}))?$/.exec(text) ?? [];
  const first = parseAddress(address);
  if (first === undefined) return undefined;
  const own = address.includes(':') ? BITS : IPV4_BITS;
  const length = bits === undefined ? own : Number(bits);
  return length > own ? undefined : { first, prefixLength: BITS - own + length };
}

export function isWithin(address: bigint, { first, prefixLength }: AddressRange): boolean {
  const rest = BigInt(BITS - prefixLength);
  return address >> rest === first >> rest;
}
