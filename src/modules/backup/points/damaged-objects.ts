import type { Log } from '../../../std/log.ts';
import type { BackupFolder } from '../../bucket/backup-folder.ts';
import { isTiered } from '../../bucket/backup-keys.ts';
import type { Extent, Point } from '../../bucket/point.ts';
import type { Flaw } from './verify-point.ts';

export interface DamagedObjectsOptions {
  readonly folder: BackupFolder;
  readonly log: Log;
  /** Starts to rebuild a list that belongs to tiered storage. */
  rebuildList?(list: Extent): void;
}

/** The missing or corrupt objects of the newest point, and the lists that lead to them. */
export class DamagedObjects {
  /** Replaced at each change, so a round keeps the set that it began with. */
  keys: ReadonlySet<string> = new Set();
  /** Some listed objects of tiered storage are damaged too. They are not among the keys. */
  hasListedTiered = false;
  readonly #options: DamagedObjectsOptions;

  constructor(options: DamagedObjectsOptions) {
    this.#options = options;
  }

  /** Returns whether any of them is new and belongs to `newest`. */
  add(flaws: readonly Pick<Flaw, 'key' | 'lists'>[], newest: Point): boolean {
    const { folder, log, rebuildList } = this.#options;
    const found: string[] = [];
    for (const { key, lists } of flaws) {
      // The backup cannot replace what tiered storage owns, so it leaves such objects in their lists.
      if (isTiered(key) && lists.length > 0) {
        if (lists.at(-1)!.key === key) rebuildList?.(lists.at(-1)!);
        else this.hasListedTiered = true;
      } else if (newest.objects.has(lists[0]?.key ?? key) && !this.keys.has(key)) {
        found.push(key, ...lists.map((list) => list.key));
      }
    }
    if (found.length === 0) return false;
    this.keys = new Set([...this.keys, ...found]);
    log.warn(
      { objects: new Set(found).size, one: folder.addressOf(found[0]!) },
      'Backup objects are missing or corrupt. Brokers are uploading the data that they still have. Find out what modifies the bucket, and check older recovery points with flotilla backup verify --point',
    );
    return true;
  }

  /** Only an operator can bring these back, so a new verification decides about them again. */
  forgetTiered(): void {
    this.hasListedTiered = false;
    this.keys = new Set([...this.keys].filter((key) => !isTiered(key)));
  }

  /** `known` are the {@link keys} with which the round of `newest` began. It has not opened the lists of later ones. */
  forgetReplaced(known: ReadonlySet<string>, newest: Point): void {
    if (this.keys.size === 0) return;
    this.keys = new Set([...this.keys].filter((key) => newest.objects.has(key) || !known.has(key)));
    if (this.keys.size === 0)
      this.#options.log.info({}, 'The newest recovery point no longer refers to missing or corrupt objects');
  }
}
