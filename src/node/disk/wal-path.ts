import { existsSync, realpathSync, statSync } from 'node:fs';
import { basename, dirname, join, sep } from 'node:path';
import { DataDirectoryError, dataDirectory } from './data-directory.ts';

export interface WalPath {
  readonly path: string;
  /** It is the WAL's usual folder in the data directory, perhaps by a link or a mount. */
  readonly isInDataDirectory: boolean;
}

/** Resolves `wal.dir`. Throws {@link DataDirectoryError} if it overlaps the data directory other than as `folder`. */
export function walPath(text: string, data: string, folder: string): WalPath {
  const path = dataDirectory(text, 'wal.dir');
  if (isSame(path, join(data, folder))) return { path, isInDataDirectory: true };
  const realWal = realPath(path);
  const realData = realPath(data);
  const overlap = isSame(path, data)
    ? 'is the same directory as'
    : isInside(realWal, realData)
      ? 'is inside'
      : isInside(realData, realWal)
        ? 'contains'
        : undefined;
  if (overlap === undefined) return { path, isInDataDirectory: false };
  throw new DataDirectoryError(
    `Property wal.dir=${text} is not allowed: It ${overlap} log.dirs (${data}). Allowed: a directory apart from log.dirs, or ${join(data, folder)}`,
  );
}

function isInside(path: string, parent: string): boolean {
  return path.startsWith(parent.endsWith(sep) ? parent : parent + sep);
}

/** The inode reveals a bind mount, which the path does not. */
export function isSame(some: string, other: string): boolean {
  if (!existsSync(some) || !existsSync(other)) return realPath(some) === realPath(other);
  const first = statSync(some, { bigint: true });
  const second = statSync(other, { bigint: true });
  return first.dev === second.dev && first.ino === second.ino;
}

/** Follows links in the part that exists. */
function realPath(path: string): string {
  if (existsSync(path)) return realpathSync(path);
  return dirname(path) === path ? path : join(realPath(dirname(path)), basename(path));
}
