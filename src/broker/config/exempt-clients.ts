import type { BrokerConfig } from './broker-config.ts';
import { EXEMPT_CLIENT_IDS } from './gateway-properties.ts';
import { clusterWide } from './topic-config.ts';

export function isExemptClient(
  clientId: string,
  ofAll: ReadonlyMap<string, string> | undefined,
  config: Pick<BrokerConfig, typeof EXEMPT_CLIENT_IDS>,
): boolean {
  return clusterWide(EXEMPT_CLIENT_IDS, ofAll, config).some((pattern) => matches(pattern, clientId));
}

/** Not a regular expression, whose running time a long client id could blow up. */
function matches(pattern: string, clientId: string): boolean {
  const [prefix = '', ...inner] = pattern.split('*');
  const suffix = inner.pop();
  if (suffix === undefined) return clientId === prefix;
  if (!clientId.startsWith(prefix)) return false;
  let position = prefix.length;
  for (const part of inner) {
    const found = clientId.indexOf(part, position);
    if (found === -1) return false;
    position = found + part.length;
  }
  return clientId.length - position >= suffix.length && clientId.endsWith(suffix);
}
