import type { Limit } from '../../limits/limit.ts';

function sessionLimit(name: string, unit: string, property: string): Limit {
  return {
    name,
    code: 'fetch-session-limit',
    unit,
    per: 'broker',
    setBy: property,
    severity: 'notice',
    cause: 'Many consumers fetch from this broker',
    consequence: 'Idle and small sessions make room. A consumer without a session works, but sends larger requests',
    remedy: `Close the consumers that are not needed, or raise ${property}`,
  };
}

export const FETCH_SESSIONS = sessionLimit(
  'fetch-sessions',
  'fetch sessions',
  'max.incremental.fetch.session.cache.slots',
);
export const FETCH_SESSION_BYTES = sessionLimit(
  'fetch-session-bytes',
  'bytes of fetch sessions',
  'fetch.session.cache.bytes',
);
