import { describeConfigs } from '../configs.ts';
import type { KafkaClient } from '../kafka-client.ts';
import { type GroupLimits, isPausedIn, limitsIn } from './group-limits.ts';

export interface ShareSettings {
  readonly deadLetterTopic: string | null;
  /** Null if the cluster cannot limit groups. */
  readonly limits: GroupLimits | null;
  readonly isPaused: boolean;
  /** The configs that decide about retries and order, and all that are set for the group. */
  readonly configs: Readonly<Record<string, string | null>>;
}

const MAIN_CONFIGS = [
  'share.delivery.count.limit',
  'share.key.ordering.enable',
  'share.record.lock.duration.ms',
  'share.retry.backoff.ms',
];

export async function shareSettings(client: KafkaClient, group: string): Promise<ShareSettings> {
  const all = await describeConfigs(client, { kind: 'group', name: group });
  const chosen = all.filter(({ name, source }) => source === 'group' || MAIN_CONFIGS.includes(name));
  const configs = Object.fromEntries(chosen.map(({ name, value }) => [name, value]));
  return {
    deadLetterTopic: configs['errors.deadletterqueue.topic.name'] || null,
    limits: limitsIn(all),
    isPaused: isPausedIn(all),
    configs,
  };
}
