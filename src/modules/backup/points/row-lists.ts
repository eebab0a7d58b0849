/**
 * Moves the old extents of a round's rows into lists, and old lists into lists of lists, so that the size of a recovery
 * point does not depend on the size of the logs. A row that fails to change is still right, and the next round retries.
 */
import pMap from 'p-map';
import { assert } from '../../../std/assert.ts';
import type { Environment } from '../../../std/environment.ts';
import { ObjectStoreError } from '../../../std/object-store.ts';
import { BackupDamageError, type BackupFolder } from '../../bucket/backup-folder.ts';
import { copiesOfList, isPack, isTiered, listKey } from '../../bucket/backup-keys.ts';
import { createList } from '../../bucket/create-list.ts';
import { encodeList, type ListedExtent } from '../../bucket/extent-list.ts';
import { headLength, planLists } from '../../bucket/plan-lists.ts';
import { countOf, type Extent, type PointRow } from '../../bucket/point.ts';
import { hasTiered, TIERED_LEVEL } from '../../bucket/tiered-extents.ts';
import type { ExtentRules } from './extent-rules.ts';

export interface RowListsOptions {
  readonly folder: BackupFolder;
  readonly environment: Pick<Environment, 'random'>;
  readonly rules: ExtentRules;
  /** The number of the point being built. */
  readonly number: number;
  /** Missing or corrupt objects, and the lists that name them. */
  readonly damaged: ReadonlySet<string>;
  /** The sizes of the objects that the rows name. */
  readonly objects: ReadonlyMap<string, number>;
}

const ROWS_AT_ONCE = 16;
const NONCE_BYTES = 8;
/** The level of a list of the backup's own copies, which are not merged any more. */
const LISTED_LEVEL = TIERED_LEVEL - 1;

export class RowLists {
  hasChanged = false;
  /** The lists that turned out to have no intact copy. */
  readonly unreadable: Extent[] = [];
  readonly #options: RowListsOptions;
  #listsLeft: number;

  constructor(options: RowListsOptions) {
    this.#options = options;
    this.#listsLeft = options.rules.listsPerRound;
  }

  /** Takes damaged extents out of their lists to be replaced, and gives up lists that have lost a copy. */
  openDamaged(entries: readonly Extent[]): Promise<readonly Extent[]> {
    return this.#open(entries, ({ key }) => this.#options.damaged.has(key));
  }

  shorten(rows: readonly PointRow[]): Promise<PointRow[]> {
    return pMap(rows, (row) => this.#shorten(row), { concurrency: ROWS_AT_ONCE });
  }

  async #open(entries: readonly Extent[], isChosen: (list: Extent) => boolean): Promise<readonly Extent[]> {
    const opened: Extent[] = [];
    for (const entry of entries) {
      const isWanted = entry.list && !isTiered(entry.key) && isChosen(entry);
      const listed = isWanted ? await this.#attempt(this.#read(entry)) : undefined;
      this.hasChanged ||= listed !== undefined;
      opened.push(...(listed ? await this.#open(listed, isChosen) : [entry]));
    }
    return opened;
  }

  async #shorten(original: PointRow): Promise<PointRow> {
    const { rules } = this.#options;
    // A refresh replaces single extents.
    if (original.compaction?.refresh !== undefined) {
      const extents = await this.#open(original.extents, () => this.#listsLeft > 0);
      return { ...original, extents: extents.filter(({ next }) => next > original.logStartOffset) };
    }
    let row = original;
    // The first list may name deleted records, which it must not keep from expiring.
    while (row.extents[0]?.list && this.#listsLeft > 0) {
      const listed = await this.#attempt(this.#read(row.extents[0]));
      if (listed === undefined) break;
      row = {
        ...row,
        extents: [...listed.filter(({ next }) => next > original.logStartOffset), ...row.extents.slice(1)],
      };
    }
    row = await this.#withLists(row, 1, planLists(this.#rowsOfExtents(row), rules));
    row = await this.#withLists(row, 2, planLists(this.#rowsOfLists(row), { ...rules, listEdge: 2 }));
    this.hasChanged ||= row !== original;
    return row;
  }

  /** What later rounds merge, move, replace or continue from stays in the row. */
  #rowsOfExtents({ extents, logStartOffset, logEndOffset }: PointRow): (number | undefined)[] {
    const { rules, damaged } = this.#options;
    const head = headLength(
      extents.findIndex(({ list }) => list),
      logStartOffset,
      rules,
    );
    const lastFull = extents.findLastIndex(
      ({ sizeBytes, level }) => sizeBytes >= rules.fullBytes || level >= LISTED_LEVEL,
    );
    return extents.map(({ key, next, list }, at) => {
      if (at < head || at > lastFull || next >= logEndOffset || isLastOfKind(extents, at) || damaged.has(key))
        return undefined;
      if (list === undefined) return isPack(key) ? undefined : 1;
      return list.height === 1 && !isTiered(key) ? list.rows : undefined;
    });
  }

  /** A list next to an extent stays in the row, because it is still changing. */
  #rowsOfLists({ extents }: PointRow): (number | undefined)[] {
    return extents.map(({ key, list }, at) => {
      if (list === undefined || this.#options.damaged.has(key) || isLastOfKind(extents, at)) return undefined;
      if (list.height === 2) return list.rows;
      return extents[at - 1]?.list && extents[at + 1]?.list ? 1 : undefined;
    });
  }

  async #withLists(row: PointRow, height: number, groups: ReturnType<typeof planLists>): Promise<PointRow> {
    const pieces: (readonly Extent[])[] = [];
    let end = 0;
    for (const { from, to } of groups) {
      if (this.#listsLeft-- <= 0) break;
      const list = await this.#attempt(this.#write(row, row.extents.slice(from, to), height));
      if (list === undefined) continue;
      pieces.push(row.extents.slice(end, from), [list]);
      end = to;
    }
    return end === 0 ? row : { ...row, extents: pieces.flat().concat(row.extents.slice(end)) };
  }

  async #write(row: PointRow, entries: readonly Extent[], height: number): Promise<Extent> {
    const { folder, environment, number, objects } = this.#options;
    const listed: ListedExtent[] = [];
    for (const entry of entries) {
      if (entry.list?.height === height) listed.push(...(await this.#read(entry)));
      else listed.push({ ...entry, objectBytes: entry.objectBytes ?? objects.get(entry.key)! });
    }
    const isOfTier = hasTiered(listed[0]!);
    assert(
      listed.every((each) => hasTiered(each) === isOfTier),
      'A list has either tiered objects or copies',
    );
    const { bytes, checksum } = encodeList(listed);
    const key = listKey(number, row, environment.random.bytes(NONCE_BYTES));
    const uploads = copiesOfList(key).map((copy) => createList(folder.store, folder.keyOf(copy), bytes));
    await Promise.all(uploads);
    return {
      key,
      position: 0,
      objectBytes: bytes.length,
      checksum,
      base: listed[0]!.base,
      next: listed.at(-1)!.next,
      sizeBytes: listed.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0),
      level: isOfTier ? TIERED_LEVEL : LISTED_LEVEL,
      list: { height, rows: listed.length, count: listed.reduce((sum, each) => sum + countOf(each), 0) },
    };
  }

  #read(list: Extent): Promise<readonly ListedExtent[]> {
    return this.#options.folder.readList(list).catch((error: unknown) => {
      if (error instanceof BackupDamageError) this.unreadable.push(list);
      throw error;
    });
  }

  /** One failure of the store ends the round's work on lists, or each of them would wait for its own timeout. */
  #attempt<Result>(work: Promise<Result>): Promise<Result | undefined> {
    return work.catch((error: unknown) => {
      if (error instanceof ObjectStoreError) this.#listsLeft = 0;
      else if (!(error instanceof BackupDamageError)) throw error;
      return undefined;
    });
  }
}

/** Tiered objects and the backup's own copies never share a list. */
function isLastOfKind(extents: readonly Extent[], at: number): boolean {
  const following = extents[at + 1];
  return following === undefined || hasTiered(following) !== hasTiered(extents[at]!);
}
