/**
 * Deletes the backups of clusters that this one took over from, once its own backup is complete and
 * `backup.keep.deleted.ms` has passed. `owners/` is kept in case an old cluster comes back.
 */
import type { BackupFolder } from '../../bucket/backup-folder.ts';
import { HOLDS, OWNERS, POINTS } from '../../bucket/backup-keys.ts';
import { readOwner } from '../../bucket/ownership.ts';
import type { TakenOverFolder } from './cluster-source.ts';

export interface OldBackup {
  readonly clusterId: string;
  /** Why it is not deleted yet. */
  readonly reason: string;
}

export interface OldBackupsOptions {
  /** This cluster's id. */
  readonly clusterId: string;
  takenOver(): readonly TakenOverFolder[];
  /** backup.keep.deleted.ms */
  readonly retentionMs: number;
}

const REMOVED_AT_ONCE = 1_000;

export class OldBackups {
  readonly #options: OldBackupsOptions;
  readonly #reasons = new Map<string, string>();
  removedObjects = 0;

  constructor(options: OldBackupsOptions) {
    this.#options = options;
  }

  describe(): OldBackup[] {
    return this.#options.takenOver().map(({ clusterId }) => ({
      clusterId,
      reason: this.#reasons.get(clusterId) ?? 'It will be deleted when it is no longer needed',
    }));
  }

  /** `nowMs` is the store's time, or undefined while this cluster's backup is incomplete. Never rejects. */
  async sweep(nowMs: number | undefined): Promise<void> {
    for (const backup of this.#options.takenOver()) {
      const reason = await this.#sweep(backup, nowMs).catch((error: Error) => error.message);
      if (reason === undefined) this.#reasons.delete(backup.clusterId);
      else this.#reasons.set(backup.clusterId, reason);
    }
  }

  /** Returns why the backup is not fully deleted, if it is not. */
  async #sweep(backup: TakenOverFolder, nowMs: number | undefined): Promise<string | undefined> {
    if (backup.isNeeded || nowMs === undefined) return "This cluster's own backup is not complete yet";
    const folder = await backup.open();
    if (!(await this.#isOwn(folder, backup))) return 'Another cluster owns it now';
    let sinceMs = 0;
    for await (const { modifiedMs } of folder.list(OWNERS)) sinceMs = modifiedMs;
    const untilMs = sinceMs + this.#options.retentionMs;
    if (nowMs <= untilMs) return `Kept until ${new Date(untilMs).toISOString()} (backup.keep.deleted.ms)`;
    const held = await firstKey(folder, HOLDS);
    if (held !== undefined) return `Kept by the hold ${folder.addressOf(held)}`;
    // Points first: a concurrent restore either finds its point missing, or its hold is seen below.
    let found = await this.#remove(folder, backup, POINTS);
    if ((await firstKey(folder, HOLDS)) !== undefined) return 'A restore is reading it';
    found += await this.#remove(folder, backup, '');
    // The next sweep finds objects that were written late.
    if (found > 0) return 'It is being deleted';
    await backup.noteRemoved();
    return undefined;
  }

  /** Returns the number of deleted objects. */
  async #remove(folder: BackupFolder, backup: TakenOverFolder, prefix: string): Promise<number> {
    let found = 0;
    let keys: string[] = [];
    const flush = async (): Promise<void> => {
      // A race with a reopen is safe: that cluster uploads its backup and missing tiered objects again.
      if (keys.length === 0) return;
      if (!(await this.#isOwn(folder, backup))) throw new Error('Another cluster owns it now');
      await folder.store.remove(keys.map((key) => folder.keyOf(key)));
      this.removedObjects += keys.length;
      keys = [];
    };
    for await (const { key } of folder.list(prefix)) {
      if (key.startsWith(OWNERS)) continue;
      found++;
      keys.push(key);
      if (keys.length === REMOVED_AT_ONCE) await flush();
    }
    await flush();
    return found;
  }

  async #isOwn(folder: BackupFolder, { owner, noteOwner }: TakenOverFolder): Promise<boolean> {
    const newest = await readOwner(folder, owner);
    if (newest?.clusterId === this.#options.clusterId) return true;
    await noteOwner(newest!);
    return false;
  }
}

async function firstKey(folder: BackupFolder, prefix: string): Promise<string | undefined> {
  for await (const { key } of folder.list(prefix)) return key;
  return undefined;
}
