import { CLUSTER, GROUP, type Right, TOPIC } from './rights.ts';

/** The permission for a resource's configs, and the name to check it on. Other resources belong to the cluster. */
export function configRight(
  operation: 'describeConfigs' | 'alterConfigs',
  kind: 'topic' | 'group' | 'broker' | undefined,
  name: string,
): [right: Right, name: string | undefined] {
  if (kind === 'topic') return [TOPIC[operation], name];
  return kind === 'group' ? [GROUP[operation], name] : [CLUSTER[operation], undefined];
}
