import { RefusedConfigError } from './refused-config-error.ts';

/** Without a trailing slash. */
export function parseServerUrl(value: string): string {
  const trimmed = value.trim().replace(/\/+$/, '');
  if (/^https?:\/\/[^/\s@?#]+(\/[^\s?#]*)?$/.test(trimmed) && URL.canParse(trimmed)) return trimmed;
  throw new RefusedConfigError(
    trimmed.includes('@') ? 'It must not contain a user name or password' : 'It is not a valid server URL',
  );
}
