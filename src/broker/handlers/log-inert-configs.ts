import type { Log } from '../../std/log.ts';
import type { ConfigChange } from '../cluster/controller/change-requests.ts';
import { CLUSTER_CONFIGS } from '../config/config-change.ts';
import { withoutEffect } from '../config/config-effects.ts';
import { GROUP_CONFIGS } from '../config/group-config.ts';
import { TOPIC_CONFIGS } from '../config/topic-config.ts';

const DEFINITIONS = { topic: TOPIC_CONFIGS, broker: CLUSTER_CONFIGS, group: GROUP_CONFIGS };

/** Warns about newly set configs that have no effect. `name` is a topic's, unless `resource` says otherwise. */
export function logInertConfigs(
  log: Log,
  name: string,
  configs: readonly { readonly name: string; readonly value: string | null }[],
  resource: ConfigChange['resource'] = 'topic',
): void {
  const set = configs.flatMap(({ name, value }) => (value === null ? [] : [[name, value] as const]));
  const sentences = withoutEffect(DEFINITIONS[resource], set);
  const fields = resource === 'broker' ? {} : { [resource]: name };
  if (sentences.length > 0) log.warn(fields, `Config ${sentences.join('. Config ')}`);
}
