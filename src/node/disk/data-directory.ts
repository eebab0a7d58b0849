/** The directory that `log.dirs` means. */
import { existsSync } from 'node:fs';
import { homedir } from 'node:os';
import { join, resolve } from 'node:path';

export class DataDirectoryError extends Error {
  override name = 'DataDirectoryError';
}

/** Absolute. `~` is the home directory; throws a {@link DataDirectoryError} for what else only a shell would understand. */
export function dataDirectory(text: string): string {
  const literal = resolve(text);
  // Earlier versions took every name as it is, and made such a directory.
  if (existsSync(literal)) return literal;
  if (text === '~' || text.startsWith('~/')) return join(homedir(), text.slice(1));
  if (/^[~"']|\$/.test(text)) {
    throw new DataDirectoryError(
      `Property log.dirs=${text} is not allowed: No shell reads it, so it would be a directory of this very name. Allowed: a path without quotes and variables`,
    );
  }
  return literal;
}
