/**
 * IP addresses are compared as numbers, or a DENY rule could miss another notation: Java writes `0:0:0:0:0:0:0:1` for
 * `::1`, and a dual-stack socket reports `::ffff:10.0.0.1` for `10.0.0.1`.
 */

const BITS = 128;
const IPV4_BITS = 32;
const IPV4_MAPPED = 0xffffn << 32n;

/** A CIDR range or a single address. */
export interface AddressRange {
  readonly first: bigint;
  readonly prefixLength: number;
}

/** Returns 128 bits, with IPv4 mapped into `::ffff:0:0/96`, or undefined if `text` is invalid. */
export function parseAddress(text: string): bigint | undefined {
  const ipv4 = parseIpv4(text);
  if (ipv4 !== undefined) return IPV4_MAPPED | ipv4;
  return parseIpv6(text.replace(/%.*$/, ''));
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

function parseIpv4(text: string): bigint | undefined {
  // Leading zeros are rejected, because some parsers read them as octal.
  if (!/^(0|[1-9]\d{0,2})(\.(0|[1-9]\d{0,2})){3}$/.test(text)) return undefined;
  const bytes = text.split('.').map(Number);
  return bytes.some((byte) => byte > 255) ? undefined : bytes.reduce((sum, byte) => (sum << 8n) | BigInt(byte), 0n);
}

function parseIpv6(text: string): bigint | undefined {
  if (!text.includes(':')) return undefined;
  const halves = withoutIpv4(text).split('::');
  const [head, tail] = halves.map(groupsOf);
  if (halves.length > 2 || head === undefined || (halves.length === 2 && tail === undefined)) return undefined;
  const missing = 8 - head.length - (tail?.length ?? 0);
  if (tail === undefined ? missing !== 0 : missing < 1) return undefined;
  const groups = [...head, ...new Array<bigint>(missing).fill(0n), ...(tail ?? [])];
  return groups.reduce((sum, group) => (sum << 16n) | group, 0n);
}

/** The last 32 bits may be written as IPv4. */
function withoutIpv4(text: string): string {
  const start = text.lastIndexOf(':') + 1;
  const ipv4 = parseIpv4(text.slice(start));
  if (ipv4 === undefined) return text;
  return `${text.slice(0, start)}${(ipv4 >> 16n).toString(16)}:${(ipv4 & 0xffffn).toString(16)}`;
}

/** 16 bits each. */
function groupsOf(text: string): bigint[] | undefined {
  if (text === '') return [];
  const parts = text.split(':');
  return parts.every((part) => /^[0-9a-f]{1,4}$/i.test(part)) ? parts.map((part) => BigInt(`0x${part}`)) : undefined;
}
