/** The attempts and the backoff of a group for which nobody has chosen any. They outlast eight minutes of outage. */
import type { Config, ConfigChange } from '../client/configs.ts';
import { find } from './own-configs.ts';
import type { WorkerOptions } from './queue.d.cts';

export const RETRY_CONFIGS = {
  attempts: 'share.delivery.count.limit',
  backoffMs: 'share.retry.backoff.ms',
  maxBackoffMs: 'share.retry.backoff.max.ms',
} as const;
const ATTEMPTS = 10;
const BACKOFF_MS = 1000;
/** With this factor, Kafka's five attempts last as long as ours. */
const STEEP_FACTOR = 8;

/** An option that equals the broker's default is stored too, or the next worker would replace it. */
export function retryDefaults({ attempts, backoffMs }: WorkerOptions, configs: readonly Config[]): ConfigChange[] {
  const defaults = [
    { name: RETRY_CONFIGS.attempts, value: attempts === 1 ? undefined : (attempts ?? ATTEMPTS) },
    { name: RETRY_CONFIGS.backoffMs, value: backoffMs ?? BACKOFF_MS },
  ];
  return defaults.flatMap(({ name, value }) =>
    value !== undefined && find(configs, name)?.source === 'default' ? [{ name, value: `${value}` }] : [],
  );
}

/** For a worker that may not store these defaults. It then chooses the delay after each attempt itself. */
export function ownBackoff(
  options: WorkerOptions,
  configs: readonly Config[],
): ((attempt: number) => number) | undefined {
  const missing = retryDefaults(options, configs).map(({ name }) => name);
  if (options.backoffMs !== undefined || !missing.includes(RETRY_CONFIGS.backoffMs)) return undefined;
  const factor = options.attempts === undefined && missing.includes(RETRY_CONFIGS.attempts) ? STEEP_FACTOR : 2;
  const maxMs = Number(find(configs, RETRY_CONFIGS.maxBackoffMs)?.value);
  return (attempt) => Math.min(BACKOFF_MS * factor ** (attempt - 1), maxMs);
}
