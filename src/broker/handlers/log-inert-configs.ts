import type { Log } from '../../std/log.ts';
import { BROKER_PROPERTIES } from '../config/broker-properties.ts';
import { withoutEffect } from '../config/config-effects.ts';
import { TOPIC_CONFIGS } from '../config/topic-config.ts';

/** Warns about newly set configs that have no effect. `topic` is undefined for broker configs. */
export function logInertConfigs(
  log: Log,
  topic: string | undefined,
  configs: readonly { readonly name: string; readonly value: string | null }[],
): void {
  const set = configs.flatMap(({ name, value }) => (value === null ? [] : [[name, value] as const]));
  const sentences = withoutEffect(topic === undefined ? BROKER_PROPERTIES : TOPIC_CONFIGS, set);
  if (sentences.length > 0) log.warn({ topic }, `Config ${sentences.join('. Config ')}`);
}
