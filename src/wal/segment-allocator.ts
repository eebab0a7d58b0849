/**
 * Owns having the next segment ready before it is needed: a free file with the header of its next life durable. Prefers
 * a free file, then a new one up to the limit, then waits until the oldest segment is released; as a last resort, when
 * appends would otherwise stop, it grows the log: what may be appended is bounded by who appends. A full disk is survived
 * as long as segments come back.
 */
import { type DiskFile, isNoSpace } from '../std/disk.ts';
import type { Timers } from '../std/environment.ts';
import type { Log } from '../std/log.ts';
import type { SegmentFiles } from './segment-files.ts';

/** Time between two attempts to make a segment without which appends stand still. */
const SPACE_RETRY_MS = 200;

export interface SegmentAllocatorOptions {
  readonly timers: Timers;
  readonly files: SegmentFiles;
  readonly storeId: Uint8Array;
  readonly segmentsMax: number;
  readonly log: Log;
  /** Called when the next segment should come from the oldest one in use. With `mayGrow` the answer may be `grow`: rather a new file, because the oldest is mostly live. */
  readonly onNeed: (mayGrow: boolean) => 'wait' | 'grow';
  readonly onCreationFailure: (error: Error) => void;
  /** Called when a segment could not be prepared for another reason than space. */
  readonly onFailure: (error: Error) => void;
}

export class SegmentAllocator {
  readonly #options: SegmentAllocatorOptions;
  #prepared: { readonly sequence: number; readonly file: Promise<DiskFile> } | undefined;
  /** The preparation before: they go one after the other, so that files, headers and waiting are never mixed up. */
  #before: Promise<unknown> = Promise.resolve();
  #preparing = 0;
  #wanted = 0;
  #wake: (() => void) | undefined;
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

  /** The file of segment `sequence`, its header durable. Begins to prepare the one after it. */
  take(sequence: number): Promise<DiskFile> {
    this.#wanted = sequence;
    // Noted as prepared even if nobody prepared it: the one before, still on its way, prepares this one when it is there.
    if (this.#prepared?.sequence !== sequence) this.#prepared = { sequence, file: this.#prepare(sequence) };
    const { file } = this.#prepared;
    this.#wake?.();
    return this.#taken(file);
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

  /** A file was given back. */
  released(): void {
    this.#wake?.();
  }

  /** Ends preparation; one that waits for a release never settles. */
  async close(): Promise<void> {
    this.#closed = true;
    if (this.#wake !== undefined) return;
    const file = await this.#prepared?.file.catch(() => undefined);
    if (this.#prepared !== undefined && this.#prepared.sequence !== this.#wanted) await file?.close();
  }

  #prepare(sequence: number): Promise<DiskFile> {
    const { files, storeId } = this.#options;
    return this.#inTurn(async () => {
      await this.#obtainFree(sequence);
      return files.begin({ storeId, sequence, continues: undefined });
    });
  }

  async #makeOfSize(sequence: number, sizeBytes: number, prepared: Promise<DiskFile> | undefined): Promise<DiskFile> {
    const { files, storeId } = this.#options;
    // Two files that name one sequence would be taken for copies.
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
    // Whoever takes it sees the failure.
    this.#before = file.catch(() => undefined);
    return file;
  }

  async #obtainFree(sequence: number): Promise<void> {
    const { files, segmentsMax } = this.#options;
    let mayCreate = true;
    for (;;) {
      // Grown beyond the limit and not needed any more: shrink.
      while (files.free > 1 && files.total > segmentsMax) await files.discardFree();
      if (files.free > 0) return;
      const urgent = this.#wanted >= sequence;
      if (mayCreate && this.#mayCreate(urgent)) {
        mayCreate = await this.#create();
        continue;
      }
      if (!urgent) this.#options.onNeed(false);
      await this.#pause({ forSpace: urgent });
      // Being wanted is a reason to try again, even after a failure: space may have been made.
      mayCreate ||= this.#wanted >= sequence;
    }
  }

  #mayCreate(urgent: boolean): boolean {
    const { files, segmentsMax, onNeed } = this.#options;
    // Appends that stand still would stop everything that could release a segment.
    if (urgent || files.total < segmentsMax) return true;
    return files.count < 2 * segmentsMax && onNeed(true) === 'grow';
  }

  /** Until a segment is released; for space, until it is worth another attempt, too. */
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
          'No space for another WAL segment; going on with those there are',
        );
      }
      this.#lacksSpace = true;
      this.#options.onCreationFailure(error);
      return false;
    }
  }
}
