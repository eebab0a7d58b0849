/**
 * Removes what clusters left behind that this one took over: once its own backup has everything, and for as long as deleted records stay
 * there, too. Who owned the backup stays, for a cluster that comes back.
 */
import type { BackupFolder } from './backup-folder.ts';
import { HOLDS, OWNERS, POINTS } from './backup-keys.ts';
import type { TakenOverFolder } from './cluster-source.ts';
import { readOwner } from './ownership.ts';

export interface OldBackup {
  readonly clusterId: string;
  /** Why it is still there. */
  readonly reason: string;
}

export interface OldBackupsOptions {
  /** This one. */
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
    return this.#options
      .takenOver()
      .map(({ clusterId }) => ({ clusterId, reason: this.#reasons.get(clusterId) ?? 'It goes once it is not needed' }));
  }

  /** `nowMs`: by the store's time; undefined: the own backup lacks something. Never rejects: there is time. */
  async sweep(nowMs: number | undefined): Promise<void> {
    for (const backup of this.#options.takenOver()) {
      const reason = await this.#sweep(backup, nowMs).catch((error: Error) => error.message);
      if (reason === undefined) this.#reasons.delete(backup.clusterId);
      else this.#reasons.set(backup.clusterId, reason);
    }
  }

  /** Gives why something is left. */
  async #sweep(backup: TakenOverFolder, nowMs: number | undefined): Promise<string | undefined> {
    if (backup.isNeeded || nowMs === undefined) return 'The own backup does not have everything yet';
    const folder = await backup.open();
    if (!(await this.#isOwn(folder, backup))) return 'Another cluster has it now';
    let sinceMs = 0;
    for await (const { modifiedMs } of folder.list(OWNERS)) sinceMs = modifiedMs;
    const untilMs = sinceMs + this.#options.retentionMs;
    if (nowMs <= untilMs) return `Kept until ${new Date(untilMs).toISOString()} (backup.keep.deleted.ms)`;
    const held = await firstKey(folder, HOLDS);
    if (held !== undefined) return `${folder.addressOf(held)} keeps it`;
    // Points first: a restore that begins now finds its point gone, or is seen here.
    let found = await this.#remove(folder, backup, POINTS);
    if ((await firstKey(folder, HOLDS)) !== undefined) return 'Somebody restores from it';
    found += await this.#remove(folder, backup, '');
    // What was written late is found the next time.
    if (found > 0) return 'It is being removed';
    await backup.noteRemoved();
    return undefined;
  }

  /** Gives how many objects there were. */
  async #remove(folder: BackupFolder, backup: TakenOverFolder, prefix: string): Promise<number> {
    let found = 0;
    let keys: string[] = [];
    const flush = async (): Promise<void> => {
      // Whoever takes it back uploads everything again, or, of tiered topics, what is missing.
      if (keys.length === 0) return;
      if (!(await this.#isOwn(folder, backup))) throw new Error('Another cluster has it now');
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
