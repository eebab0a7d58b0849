/**
 * Prepares the next segment in advance, with a durable header. It takes a free file, or creates one within the limit,
 * or waits for the oldest segment. If appends would otherwise stop, it exceeds the limit, so callers must bound their
 * appends. A full disk is survivable as long as segments are released.
 */
import { type DiskFile, isNoSpace } from '../std/disk.ts';
import type { TimerHandle, Timers } from '../std/environment.ts';
import type { Log } from '../std/log.ts';
import type { SegmentFiles } from './segment-files.ts';

/** The retry interval for creating a segment that appends are waiting for. */
const SPACE_RETRY_MS = 200;
/** Long enough for a new cluster to form. Its flushes would wait behind the zeros of a new segment. */
const LATER_MS = 1_500;

export interface SegmentAllocatorOptions {
  readonly timers: Timers;
  readonly files: SegmentFiles;
  readonly storeId: Uint8Array;
  readonly segmentsMax: number;
  readonly log: Log;
  readonly wantsKept: () => boolean;
  /** Requests the oldest segment. With `mayGrow`, `grow` means that it is mostly live and a new file is better. */
  readonly onNeed: (mayGrow: boolean) => 'wait' | 'grow';
  readonly onCreationFailure: (error: Error) => void;
  /** Called when a segment could not be prepared for another reason than space. */
  readonly onFailure: (error: Error) => void;
}

export class SegmentAllocator {
  readonly #options: SegmentAllocatorOptions;
  #prepared: { readonly sequence: number; readonly file: Promise<DiskFile> } | undefined;
  /** The previous preparation. They run one at a time, because they share files, the header buffer and `#wake`. */
  #before: Promise<unknown> = Promise.resolve();
  #preparing = 0;
  #ready: { readonly sequence: number; readonly file: DiskFile } | undefined;
  #wanted = 0;
  #wake: (() => void) | undefined;
  #later: TimerHandle | undefined;
  #closed = false;
  #lacksSpace = false;

  constructor(options: SegmentAllocatorOptions) {
    this.#options = options;
  }

  /** A segment is being prepared: a free file may be taken at any moment. */
  get busy(): boolean {
    return this.#preparing > 0;
  }

  /** There is no next segment, and the disk had no room for one. */
  get isStarved(): boolean {
    return this.#lacksSpace && this.#wake !== undefined;
  }

  /** The segment being prepared has been taken already. */
  get isAwaited(): boolean {
    return this.busy && this.#prepared?.sequence === this.#wanted;
  }

  /** Whether segment `sequence` can be taken without waiting. */
  isReady(sequence: number): boolean {
    return this.#ready?.sequence === sequence;
  }

  /** The file of segment `sequence`, its header durable. Begins to prepare the one after it. */
  take(sequence: number): DiskFile | Promise<DiskFile> {
    this.#wanted = sequence;
    // Record it as prepared, or the previous preparation would start this one a second time when it finishes.
    if (this.#prepared?.sequence !== sequence) this.#prepared = { sequence, file: this.#prepare(sequence) };
    const { file } = this.#prepared;
    this.#wake?.();
    const taken = this.#taken(file);
    return this.#ready?.sequence === sequence ? this.#ready.file : taken;
  }

  #taken(file: Promise<DiskFile>): Promise<DiskFile> {
    file.then(
      () => this.prepare(this.#wanted + 1),
      () => undefined,
    );
    return file;
  }

  /** The same for a segment that must be larger than the others. */
  takeOfSize(sequence: number, sizeBytes: number): Promise<DiskFile> {
    const prepared = this.#prepared?.sequence === sequence ? this.#prepared.file : undefined;
    this.#wanted = sequence;
    this.#wake?.();
    this.#prepared = { sequence, file: this.#inTurn(() => this.#makeOfSize(sequence, sizeBytes, prepared)) };
    return this.#taken(this.#prepared.file);
  }

  /** Begins to prepare segment `sequence`, which will be the next one taken. */
  prepare(sequence: number): void {
    // Two rolls in short order: the later one is already being prepared.
    if (this.#closed || sequence <= Math.max(this.#wanted, this.#prepared?.sequence ?? 0)) return;
    const file = this.#prepare(sequence);
    // A disk that fails here will not do better when the segment is needed.
    file.catch((error: Error) => this.#options.onFailure(error));
    this.#prepared = { sequence, file };
  }

  /** The same after a pause. A segment that is taken before then is prepared at once. */
  prepareLater(sequence: number): void {
    this.#later = this.#options.timers.after(LATER_MS, () => this.prepare(sequence));
  }

  released(): void {
    this.#wake?.();
  }

  /** Ends preparation; one that waits for a release never settles. */
  async close(): Promise<void> {
    this.#closed = true;
    this.#later?.cancel();
    if (this.#wake !== undefined) return;
    const file = await this.#prepared?.file.catch(() => undefined);
    if (this.#prepared !== undefined && this.#prepared.sequence !== this.#wanted) await file?.close();
  }

  #prepare(sequence: number): Promise<DiskFile> {
    const { files, storeId, wantsKept } = this.#options;
    return this.#inTurn(async () => {
      await this.#obtainFree(sequence);
      const file = await files.begin({ storeId, sequence, continues: undefined }, wantsKept());
      this.#ready = { sequence, file };
      return file;
    });
  }

  async #makeOfSize(sequence: number, sizeBytes: number, prepared: Promise<DiskFile> | undefined): Promise<DiskFile> {
    const { files, storeId } = this.#options;
    // Recovery would mistake two files with one sequence for copies.
    if (prepared !== undefined) await files.discard(await prepared);
    for (;;) {
      try {
        return await files.beginOfSize({ storeId, sequence, sizeBytes, continues: undefined });
      } catch (error) {
        if (!isNoSpace(error)) throw error;
        if (files.free > 0) await files.discardFree();
        else await this.#pause({ forSpace: true });
      }
    }
  }

  #inTurn(make: () => Promise<DiskFile>): Promise<DiskFile> {
    this.#preparing++;
    const file = this.#before.then(make).finally(() => {
      this.#preparing--;
    });
    // The caller that takes the file sees the failure.
    this.#before = file.catch(() => undefined);
    return file;
  }

  async #obtainFree(sequence: number): Promise<void> {
    const { files, segmentsMax } = this.#options;
    let mayCreate = true;
    for (;;) {
      // Grown beyond the limit and not needed any more: shrink.
      await files.discardSurplus(segmentsMax, () => 1);
      if (files.free > 0) return;
      const urgent = this.#wanted >= sequence;
      if (mayCreate && this.#mayCreate(urgent)) {
        mayCreate = await this.#create();
        continue;
      }
      if (!urgent) this.#options.onNeed(false);
      await this.#pause({ forSpace: urgent });
      // Once appends wait for the segment, retry even after a failure: space may have been freed.
      mayCreate ||= this.#wanted >= sequence;
    }
  }

  #mayCreate(urgent: boolean): boolean {
    const { files, segmentsMax, onNeed } = this.#options;
    // Blocked appends would also block everything that could release a segment.
    if (urgent || files.total < segmentsMax) return true;
    return files.count < 2 * segmentsMax && onNeed(true) === 'grow';
  }

  /** Waits until a segment is released or, with `forSpace`, until the next retry. */
  async #pause({ forSpace }: { readonly forSpace: boolean }): Promise<void> {
    await new Promise<void>((resolve) => {
      this.#wake = resolve;
      const retry = (): void => {
        if (!this.#closed) resolve();
      };
      if (forSpace) this.#options.timers.after(SPACE_RETRY_MS, retry);
    });
    this.#wake = undefined;
  }

  async #create(): Promise<boolean> {
    try {
      await this.#options.files.create();
      this.#lacksSpace = false;
      return true;
    } catch (error) {
      if (!isNoSpace(error)) throw error;
      if (!this.#lacksSpace) {
        this.#options.log.warn(
          { event: 'wal-no-space', error: error.message },
          'No space for another WAL segment; continuing with the existing ones',
        );
      }
      this.#lacksSpace = true;
      this.#options.onCreationFailure(error);
      return false;
    }
  }
}
