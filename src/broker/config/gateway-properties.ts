import { CONFIG_TYPE, text } from './config-definition.ts';

export const EXEMPT_CLIENT_IDS = 'gateway.exempt.client.ids';

export const GATEWAY_PROPERTIES = {
  [EXEMPT_CLIENT_IDS]: text({
    default: '',
    type: CONFIG_TYPE.list,
    allowed: 'comma-separated client ids; * matches any characters',
    documentation:
      'kafkajs clients that see the real partition leaders instead of a gateway. Meant for admin tools: an exempt producer can lose records when leaders change.',
    parse: (value): readonly string[] =>
      value
        .split(',')
        .map((pattern) => pattern.trim())
        .filter((pattern) => pattern !== ''),
  }),
};

/** A value set for the whole cluster at run time overrides the broker's file. */
export function isExemptClient(
  clientId: string,
  clusterConfigs: ReadonlyMap<string, string> | undefined,
  config: { readonly [EXEMPT_CLIENT_IDS]: readonly string[] },
): boolean {
  const value = clusterConfigs?.get(EXEMPT_CLIENT_IDS);
  const patterns = value === undefined ? config[EXEMPT_CLIENT_IDS] : GATEWAY_PROPERTIES[EXEMPT_CLIENT_IDS].parse(value);
  return patterns.some((pattern) => matches(pattern, clientId));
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
