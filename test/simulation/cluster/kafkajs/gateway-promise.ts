/** Decides whether a broker had to name a gateway, from its metadata and never from its response. */
import { imageOf } from '../node-image.ts';
import type { SimulatedNode } from '../simulated-node.ts';

export const EXEMPT_CLIENT_IDS = 'gateway.exempt.client.ids';
export const GATEWAY_FEATURE_LEVEL = 9;

/** Call it with a request for Metadata, and what it returns with the response. */
export function watchPromise(node: SimulatedNode, clientId: string): () => boolean {
  const look = () => {
    const image = imageOf(node);
    const configs = image?.brokerConfigs.get('');
    const isOn = (image?.featureLevel ?? 0) >= GATEWAY_FEATURE_LEVEL;
    return { configs, starts: node.starts, isOn: isOn && !isExempt(configs?.get(EXEMPT_CLIENT_IDS) ?? '', clientId) };
  };
  const before = look();
  return () => {
    const after = look();
    return before.isOn && after.isOn && before.configs === after.configs && before.starts === after.starts;
  };
}

function isExempt(patterns: string, clientId: string): boolean {
  return patterns.split(',').some((pattern) => new RegExp(`^${pattern.replaceAll('*', '.*')}$`).test(clientId));
}
