import { accessSync, constants, existsSync } from 'node:fs';
import { homedir } from 'node:os';
import { dirname, join, resolve, sep } from 'node:path';

export class DataDirectoryError extends Error {
  override name = 'DataDirectoryError';
}

export type DirectoryProperty = 'log.dirs' | 'wal.dir';

/** The subject of a message about the directory. */
export function directoryText(path: string, property: DirectoryProperty): string {
  return `The ${property === 'wal.dir' ? 'WAL' : 'data'} directory ${path} (${property})`;
}

/** Resolves the property's value and expands `~`. Throws {@link DataDirectoryError} for other shell syntax. */
export function dataDirectory(text: string, property: DirectoryProperty = 'log.dirs'): string {
  const literal = resolve(text);
  // Earlier releases took every name literally, and may have created this directory.
  if (existsSync(literal)) return literal;
  if (text === '~' || text.startsWith('~/')) return join(homedir(), text.slice(1));
  if (/^[~"']|\$/.test(text)) {
    throw new DataDirectoryError(
      `Property ${property}=${text} is not allowed: Shell syntax is not expanded here. Allowed: a path without quotes or variables`,
    );
  }
  return literal;
}

const UNUSABLE: Readonly<Record<string, string>> = {
  EACCES: 'this user has no permission',
  EPERM: 'this user has no permission',
  EROFS: 'the file system is read-only',
  EEXIST: 'it is a file',
  ENOTDIR: 'a part of the path is a file',
};

/** Converts an error that a restart would not fix into a {@link DataDirectoryError}. Returns others unchanged. */
export function explainDirectoryError(
  directory: string,
  error: unknown,
  property: DirectoryProperty = 'log.dirs',
): unknown {
  const reason = UNUSABLE[(error as NodeJS.ErrnoException).code ?? ''];
  if (reason === undefined) return error;
  const user = process.getuid === undefined ? '' : ` (uid ${process.getuid()})`;
  return new DataDirectoryError(
    `${directoryText(directory, property)} cannot be written: ${reason}. Create it for the user that runs the broker${user}, or set ${property} to another directory`,
  );
}

/** Throws unless this user can write to the directory, or create it. Changes nothing. */
export function checkWritable(directory: string): void {
  let existing = directory;
  while (!existsSync(existing) && dirname(existing) !== existing) existing = dirname(existing);
  // With the separator, a file fails the check.
  accessSync(existing + sep, constants.W_OK | constants.X_OK);
}
