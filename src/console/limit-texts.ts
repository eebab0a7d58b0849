/** Puts a share group's limits into words, on the server and in the browser. */
import type { GroupLimits } from '../client/admin/group-limits.ts';
import { counted, DAY_MS, HOUR_MS, MINUTE_MS, whole } from './format.ts';

export const PERIODS = new Map([
  [1000, 'second'],
  [MINUTE_MS, 'minute'],
  [HOUR_MS, 'hour'],
  [DAY_MS, 'day'],
]);

export const LIMIT_NAMES = { rate: 'rate limit', concurrency: 'concurrency limit' } as const;

export function periodText(ms: number): string {
  return PERIODS.get(ms) ?? (ms % 1000 === 0 ? `${whole(ms / 1000)} s` : `${whole(ms)} ms`);
}

export function limitTexts({ rateLimit, concurrency }: GroupLimits): string[] {
  return [
    rateLimit && `at most ${counted(rateLimit.max, 'job')} per ${periodText(rateLimit.perMs)}`,
    concurrency && `at most ${counted(concurrency, 'job')} at once`,
  ].flatMap((text) => text || []);
}
