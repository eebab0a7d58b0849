/** Yarn's Plug'n'Play replaces FileHandle with one whose `sync` and `datasync` throw. */
import { fdatasync, fsync } from 'node:fs';
import type { FileHandle } from 'node:fs/promises';
import { promisify } from 'node:util';

export function syncHandle({ fd }: FileHandle): Promise<void> {
  return promisify(fsync)(fd);
}

export function datasyncHandle({ fd }: FileHandle): Promise<void> {
  return promisify(fdatasync)(fd);
}
