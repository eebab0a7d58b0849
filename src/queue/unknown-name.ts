/** What BullMQ calls these things, which is the likeliest reason for an unknown name. */
const INSTEAD: ReadonlyMap<string, string> = new Map(
  Object.entries({
    backoff: 'backoffMs',
    deduplication: 'id and idWindowMs',
    delay: 'delayMs',
    every: 'everyMs',
    jobId: 'id',
    limiter: 'rateLimit: { max, perMs }',
    pattern: 'cron',
    repeat: 'queue.setSchedule()',
    tz: 'timeZone',
  }),
);

/** `rest` lists the names that are known. */
export function unknownName(kind: 'field' | 'option', name: string, rest: string): TypeError {
  const hint = INSTEAD.has(name) ? ` Flotilla has ${INSTEAD.get(name)} for that.` : '';
  return new TypeError(`Unknown ${kind} ${name}.${hint} ${rest}`);
}
