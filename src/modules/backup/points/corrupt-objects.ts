/**
 * The objects in which a deep verification has found corrupt bytes. Their sizes are right, so every later verification
 * reads them. A note `damaged/KEY` tells the next backup leader of each.
 */
import { createObject } from '../../../std/create-object.ts';
import type { Environment } from '../../../std/environment.ts';
import { LEVEL } from '../../../std/feature-level.ts';
import type { Log } from '../../../std/log.ts';
import { messageOf } from '../../../std/message-of.ts';
import type { BackupFolder } from '../../bucket/backup-folder.ts';
import { DAMAGED, isPack, isTiered } from '../../bucket/backup-keys.ts';
import type { Point } from '../../bucket/point.ts';
import { type Flaw, verifyNames } from './verify-point.ts';

export interface CorruptObjectsOptions {
  readonly folder: BackupFolder;
  readonly environment: Pick<Environment, 'timers' | 'random'>;
  readonly log: Log;
}

export async function notedAsCorrupt(folder: BackupFolder): Promise<Set<string>> {
  const keys = new Set<string>();
  for await (const { key } of folder.list(DAMAGED)) keys.add(key.slice(DAMAGED.length));
  return keys;
}

export class CorruptObjects {
  readonly #options: CorruptObjectsOptions;
  /** It includes those whose notes could not be written. */
  readonly #keys = new Set<string>();

  constructor(options: CorruptObjectsOptions) {
    this.#options = options;
  }

  async note(flaws: readonly Flaw[], { featureLevel }: Point): Promise<void> {
    const { folder, environment, log } = this.#options;
    // Every verification reads the lists anyway.
    const keys = new Set(flaws.filter(({ key, lists }) => lists.at(-1)?.key !== key).map(({ key }) => key));
    for (const key of keys) this.#keys.add(key);
    if (featureLevel < LEVEL.corruptObjects) return;
    try {
      for (const key of keys)
        await createObject({ ...environment, store: folder.store }, folder.keyOf(DAMAGED + key), [Buffer.from('\n')]);
    } catch (error) {
      log.warn({ error: messageOf(error) }, 'Cannot note a corrupt backup object. Only this controller will report it');
    }
  }

  /** Like {@link verifyNames}, and also reads the corrupt objects. */
  async verify(point: Point, scope: 'all' | 'own'): Promise<Flaw[]> {
    const { folder } = this.#options;
    for (const key of await notedAsCorrupt(folder)) this.#keys.add(key);
    const known = [...this.#keys];
    const read = new Set<string>();
    const isRead = (key: string): boolean => {
      if (this.#keys.has(key)) read.add(key);
      return read.has(key);
    };
    const flaws = await verifyNames(folder, point, known.some(isTiered) ? 'all' : scope, isRead);
    const flawed = new Set(flaws.map(({ key }) => key));
    for (const key of known.filter((each) => !flawed.has(each))) {
      // Other points may refer to other parts of a pack.
      const isRepaired = read.has(key) && !isPack(key);
      if (isRepaired || (await folder.store.sizeOf(folder.keyOf(key))) === undefined) await this.#forget(key);
    }
    return flaws;
  }

  /** Without the permission to delete, the note stays, and costs a read in each verification. */
  async #forget(key: string): Promise<void> {
    const { folder } = this.#options;
    this.#keys.delete(key);
    await folder.store.remove([folder.keyOf(DAMAGED + key)]).catch(() => undefined);
  }
}
