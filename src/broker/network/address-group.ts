/** The key for per-IP limits: an IPv4 address, or an IPv6 /64, since one client can own a whole /64. */
import { parseAddress } from '../security/ip-address.ts';

const IPV4_MAPPED = 0xffffn;

/** `host` has no port. If it is not an IP address, it is its own group. */
export function addressGroup(host: string): string {
  const address = parseAddress(host);
  if (address === undefined) return host;
  return `${address >> 32n === IPV4_MAPPED ? address : address >> 64n}`;
}
