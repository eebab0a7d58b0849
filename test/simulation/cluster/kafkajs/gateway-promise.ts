/** Decides whether a broker had to name a gateway, from its metadata and never from its response. */
import { EXEMPT_CLIENT_IDS } from '../../../../src/broker/config/gateway-properties.ts';
import { imageOf } from '../node-image.ts';
import type { SimulatedNode } from '../simulated-node.ts';

/** Call when Metadata is requested, and call the returned function when the response arrives. */
export function watchPromise(node: SimulatedNode, clientId: string): () => boolean {
  const look = () => {
    const image = imageOf(node);
    const configs = image?.brokerConfigs.get('');
    const isOn = image !== undefined;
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
