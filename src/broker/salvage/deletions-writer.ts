/** Keeps the data directory's list of deletions current. One write covers all partitions that have changed. */
import { isShortage } from '../../raft/identity/wal-marker.ts';
import type { Disk } from '../../std/disk.ts';
import type { TimerHandle, Timers } from '../../std/environment.ts';
import { replaceFile } from '../../std/replace-file.ts';
import type { MetadataState } from '../cluster/metadata/metadata-state.ts';
import { replicaFolders } from '../partition/log/replica-directory.ts';
import type { LogStart } from '../partition/log-start.ts';
import { DELETIONS_FILE, type Deletions, encodeDeletions, readDeletions } from './deletions-file.ts';

const DELAY_MS = 1_000;

type Image = Pick<MetadataState, 'brokers' | 'deletedTopicIds'>;

export interface DeletionsWriterOptions {
  /** It must not wait for space, because deleting records is how an operator frees a full disk. */
  readonly disk: Disk;
  readonly timers: Timers;
  image(): Image;
  logStarts(): Iterable<LogStart>;
  fail(error: unknown): void;
}

export class DeletionsWriter {
  readonly #options: DeletionsWriterOptions;
  #stored: Deletions | undefined;
  #image: Image | undefined;
  #timer: TimerHandle | undefined;
  #isRunning = false;
  #lastWrite: Promise<void> = Promise.resolve();
  #isWriteQueued = false;

  constructor(options: DeletionsWriterOptions) {
    this.#options = options;
  }

  start(): void {
    this.#isRunning = true;
    this.writeSoon();
  }

  /** Only {@link write} has an effect afterwards. */
  stop(): void {
    this.#isRunning = false;
    this.#timer?.cancel();
  }

  imageChanged(image: Image): void {
    const { brokers, deletedTopicIds } = this.#image ?? {};
    if (image.brokers !== brokers || image.deletedTopicIds !== deletedTopicIds) this.writeSoon();
    this.#image = image;
  }

  writeSoon(): void {
    if (!this.#isRunning) return;
    this.#timer ??= this.#options.timers.after(DELAY_MS, () => {
      this.#timer = undefined;
      void this.write();
    });
  }

  /** Resolves when the file has all deletions that were applied before the call, or cannot be written now. */
  write(): Promise<void> {
    if (this.#isWriteQueued) return this.#lastWrite;
    this.#isWriteQueued = true;
    this.#lastWrite = this.#lastWrite
      .then(() => this.#write())
      .catch((error: unknown) => (isShortage(error) ? this.writeSoon() : this.#options.fail(error)));
    return this.#lastWrite;
  }

  async #write(): Promise<void> {
    this.#isWriteQueued = false;
    const { disk, image } = this.#options;
    const { brokers, deletedTopicIds } = image();
    // The metadata is not loaded yet.
    if (brokers.size === 0) return;
    this.#stored ??= await readDeletions(disk);
    const deletions = { logStarts: await this.#logStarts(this.#stored), deletedTopicIds };
    const bytes = encodeDeletions(deletions);
    if (Buffer.compare(bytes, encodeDeletions(this.#stored)) === 0) return;
    await replaceFile(disk, DELETIONS_FILE, bytes, { failsWithoutSpace: true });
    this.#stored = deletions;
  }

  async #logStarts(stored: Deletions): Promise<LogStart[]> {
    const earlier = new Map(stored.logStarts.map((each) => [each.replicaId, each]));
    const current = Array.from(this.#options.logStarts(), (start) => {
      const known = earlier.get(start.replicaId);
      earlier.delete(start.replicaId);
      // After a restart, a replica is back at its checkpoint until it has replayed the WAL.
      return known !== undefined && known.offset >= start.offset && known.term >= start.term ? known : start;
    });
    // The folder of a closed replica may still be here.
    const folders = earlier.size === 0 ? [] : await replicaFolders(this.#options.disk);
    return [...current, ...folders.flatMap(({ replicaId }) => earlier.get(replicaId) ?? [])];
  }
}
