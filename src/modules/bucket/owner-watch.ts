/**
 * Tracks whether this cluster still owns its backup. After a take-over it is a stale copy: it must not write to the
 * backup, or accept records, which would be lost.
 */
import type { Environment } from '../../std/environment.ts';
import type { Log } from '../../std/log.ts';
import type { BackupFolder } from './backup-folder.ts';
import { becomeOwner, firstPointOf, type Owner, readOwner, timeOf } from './ownership.ts';

export interface OwnerWatchOptions {
  readonly folder: BackupFolder;
  readonly clusterId: string;
  readonly environment: Pick<Environment, 'timers' | 'random'>;
  readonly log: Log;
}

/** The longest that a starting broker waits for the object store before it serves clients. */
const FIRST_LOOK_MS = 5_000;

export class OwnerWatch {
  readonly #options: OwnerWatchOptions;
  readonly #listeners = new Set<() => void>();
  #owner: Owner | undefined;

  constructor(options: OwnerWatchOptions) {
    this.#options = options;
  }

  /** The cluster that took over, if this broker knows of one. */
  get successor(): Owner | undefined {
    return this.#owner?.clusterId === this.#options.clusterId ? undefined : this.#owner;
  }

  /** Why this cluster may not write; undefined if it may. */
  get refusal(): string | undefined {
    const { successor } = this;
    if (successor === undefined) return undefined;
    return `Cluster ${successor.clusterId} took over from this one at ${timeOf(successor)}, so this cluster rejects writes. To keep using it: flotilla backup reopen`;
  }

  get firstPoint(): number {
    return firstPointOf(this.#owner);
  }

  /** Calls `listener` when {@link successor} changes. */
  onChanged(listener: () => void): void {
    this.#listeners.add(listener);
  }

  /** Reads the current owner. Rejects if the object store is unavailable. */
  async look(): Promise<Owner | undefined> {
    this.know(await readOwner(this.#options.folder, this.#owner));
    return this.#owner;
  }

  /** The check before clients are served. A failure is only logged. */
  async checkBeforeServing(): Promise<void> {
    const { environment, log } = this.#options;
    const { timers } = environment;
    const problem = await new Promise<string | undefined>((resolve) => {
      const deadline = timers.after(FIRST_LOOK_MS, () => resolve('The object store did not respond in time'));
      this.look()
        .then(
          () => resolve(undefined),
          (error: Error) => resolve(error.message),
        )
        .finally(() => deadline.cancel());
    });
    if (problem === undefined || this.successor !== undefined) return;
    log.warn({ reason: problem }, 'Cannot check whether another cluster took over from this one');
  }

  /** Adopts `owner` if it is newer than the known one. */
  know(owner: Owner | undefined): void {
    if (owner === undefined || owner.number <= (this.#owner?.number ?? 0)) return;
    const before = this.successor?.clusterId;
    this.#owner = owner;
    const { successor, refusal } = this;
    if (successor?.clusterId === before) return;
    if (refusal !== undefined) this.#options.log.error({ clusterId: owner.clusterId }, refusal);
    else this.#options.log.info({}, 'This cluster owns its backup again and accepts writes');
    for (const listener of this.#listeners) listener();
  }

  /** Takes the backup back from any owner. */
  async reopen(sinceMs: number): Promise<Owner | undefined> {
    const { folder, environment, clusterId } = this.#options;
    await this.look();
    if (this.successor === undefined) return this.#owner;
    this.know(await becomeOwner(folder, environment, { clusterId, sinceMs }, () => true));
    return this.#owner;
  }
}
