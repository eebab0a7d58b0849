import { existsSync } from 'node:fs';
import { homedir } from 'node:os';
import { join, resolve } from 'node:path';

export class DataDirectoryError extends Error {
  override name = 'DataDirectoryError';
}

/** Resolves `log.dirs` and expands `~`. Throws {@link DataDirectoryError} for other shell syntax. */
export function dataDirectory(text: string): string {
  const literal = resolve(text);
  // Earlier releases took every name literally, and may have created this directory.
  if (existsSync(literal)) return literal;
  if (text === '~' || text.startsWith('~/')) return join(homedir(), text.slice(1));
  if (/^[~"']|\$/.test(text)) {
    throw new DataDirectoryError(
      `Property log.dirs=${text} is not allowed: Shell syntax is not expanded here. Allowed: a path without quotes or variables`,
    );
  }
  return literal;
}
