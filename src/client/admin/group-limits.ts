/** The group configs that pause a share group, and that limit its rate and its concurrency. */
import { alterConfigs } from '../configs.ts';
import type { KafkaClient } from '../kafka-client.ts';

export const LIMIT_CONFIGS = {
  paused: 'share.delivery.paused',
  rateMax: 'share.rate.limit.records',
  rateIntervalMs: 'share.rate.limit.interval.ms',
  concurrency: 'share.max.record.locks',
} as const;

/**
 * Resolves once every live broker has applied the change, because a broker responds to a change of configs only then.
 * The group need not exist yet. This needs AlterConfigs on the group.
 */
export function setGroupPaused(client: KafkaClient, group: string, isPaused: boolean): Promise<void> {
  const change = { name: LIMIT_CONFIGS.paused, value: isPaused ? 'true' : null };
  return alterConfigs(client, { kind: 'group', name: group }, [change]);
}
