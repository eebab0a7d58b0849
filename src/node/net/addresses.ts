/** Makes listeners on all interfaces behave like Java's. */

/**
 * The host for `server.listen`. Without one, Node binds both families, or IPv4 on a machine that lacks IPv6. Java does
 * that for `0.0.0.0` too.
 */
export function bindHost(host: string): string | undefined {
  return host === '' || host === '0.0.0.0' ? undefined : host;
}

/** A listener on both families reports an IPv4 client as `::ffff:10.0.0.1`. */
export function plainAddress(address: string): string {
  return address.replace(/^::ffff:(?=\d+\.)/, '');
}
