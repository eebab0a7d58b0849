/** The group configs that pause a share group, and that limit its rate and its concurrency. */
import { alterConfigs, type Config, type ConfigChange } from '../configs.ts';
import type { KafkaClient } from '../kafka-client.ts';

export const LIMIT_CONFIGS = {
  paused: 'share.delivery.paused',
  rateMax: 'share.rate.limit.records',
  rateIntervalMs: 'share.rate.limit.interval.ms',
  concurrency: 'share.max.record.locks',
} as const;

/** Null means no limit. */
export interface GroupLimits {
  readonly rateLimit: { readonly max: number; readonly perMs: number } | null;
  readonly concurrency: number | null;
}

export type LimitChanges = { readonly [Name in keyof GroupLimits]?: GroupLimits[Name] | undefined };

/** Null if the cluster lacks the configs. */
export function limitsIn(configs: readonly Config[]): GroupLimits | null {
  if (textOf(configs, LIMIT_CONFIGS.rateMax) === '') return null;
  const numberOf = (name: string): number => Number(textOf(configs, name));
  const max = numberOf(LIMIT_CONFIGS.rateMax);
  return {
    rateLimit: max > 0 ? { max, perMs: numberOf(LIMIT_CONFIGS.rateIntervalMs) } : null,
    concurrency: numberOf(LIMIT_CONFIGS.concurrency) || null,
  };
}

export function isPausedIn(configs: readonly Config[]): boolean {
  return textOf(configs, LIMIT_CONFIGS.paused).toLowerCase() === 'true';
}

/**
 * Resolves once every live broker has applied the change, because a broker responds to a change of configs only then.
 * The group need not exist yet. This needs AlterConfigs on the group.
 */
export function setGroupPaused(client: KafkaClient, group: string, isPaused: boolean): Promise<void> {
  const change = { name: LIMIT_CONFIGS.paused, value: isPaused ? 'true' : null };
  return alterConfigs(client, { kind: 'group', name: group }, [change]);
}

/** A limit that is undefined stays as it is. */
export function setGroupLimits(
  client: KafkaClient,
  group: string,
  { rateLimit, concurrency }: LimitChanges,
): Promise<void> {
  const change = (name: string, value: number | null = null): ConfigChange => ({
    name,
    value: value?.toString() ?? null,
  });
  const ofRate = [
    change(LIMIT_CONFIGS.rateMax, rateLimit?.max),
    change(LIMIT_CONFIGS.rateIntervalMs, rateLimit?.perMs),
  ];
  return alterConfigs(client, { kind: 'group', name: group }, [
    ...(rateLimit === undefined ? [] : ofRate),
    ...(concurrency === undefined ? [] : [change(LIMIT_CONFIGS.concurrency, concurrency)]),
  ]);
}

function textOf(configs: readonly Config[], name: string): string {
  return configs.find((each) => each.name === name)?.value?.trim() ?? '';
}
