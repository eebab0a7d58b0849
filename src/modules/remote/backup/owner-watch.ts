/**
 * Whether this cluster still has its backup. Once another one took over, this one is an old copy that came back: it writes nothing there, and
 * takes no records from clients, who would lose them.
 */
import type { Environment } from '../../../std/environment.ts';
import type { Log } from '../../../std/log.ts';
import type { BackupFolder } from './backup-folder.ts';
import { becomeOwner, firstPointOf, type Owner, readOwner, timeOf } from './ownership.ts';

export interface OwnerWatchOptions {
  readonly folder: BackupFolder;
  /** This one. */
  readonly clusterId: string;
  readonly environment: Pick<Environment, 'timers' | 'random'>;
  readonly log: Log;
}

/** Clients of a broker that starts wait no longer for a place that does not answer. */
const FIRST_LOOK_MS = 5_000;

export class OwnerWatch {
  readonly #options: OwnerWatchOptions;
  readonly #listeners = new Set<() => void>();
  #owner: Owner | undefined;

  constructor(options: OwnerWatchOptions) {
    this.#options = options;
  }

  /** The cluster that took over; undefined: none, as far as this broker knows. */
  get successor(): Owner | undefined {
    return this.#owner?.clusterId === this.#options.clusterId ? undefined : this.#owner;
  }

  /** Why this cluster may not write; undefined if it may. */
  get refusal(): string | undefined {
    const { successor } = this;
    if (successor === undefined) return undefined;
    return `Cluster ${successor.clusterId} took over from this one at ${timeOf(successor)}, so no record is taken here. If this cluster is to go on instead: flotilla backup reopen`;
  }

  get firstPoint(): number {
    return firstPointOf(this.#owner);
  }

  /** Called when another cluster has it, or this one again. */
  onChanged(listener: () => void): void {
    this.#listeners.add(listener);
  }

  /** Gives what is known afterwards. Rejects if the place does not answer. */
  async look(): Promise<Owner | undefined> {
    this.know(await readOwner(this.#options.folder, this.#owner));
    return this.#owner;
  }

  /** Before clients are served. Without an answer nobody can know. */
  async lookFirst(): Promise<void> {
    const { environment, log } = this.#options;
    const { timers } = environment;
    const problem = await new Promise<string | undefined>((resolve) => {
      const deadline = timers.after(FIRST_LOOK_MS, () => resolve('No answer in time'));
      this.look()
        .then(
          () => resolve(undefined),
          (error: Error) => resolve(error.message),
        )
        .finally(() => deadline.cancel());
    });
    if (problem === undefined || this.successor !== undefined) return;
    log.warn({ reason: problem }, 'Whether another cluster took over from this one can not be told now');
  }

  /** Somebody else found out. */
  know(owner: Owner | undefined): void {
    if (owner === undefined || owner.number <= (this.#owner?.number ?? 0)) return;
    const before = this.successor?.clusterId;
    this.#owner = owner;
    const { successor, refusal } = this;
    if (successor?.clusterId === before) return;
    if (refusal !== undefined) this.#options.log.error({ clusterId: owner.clusterId }, refusal);
    else this.#options.log.info({}, 'This cluster has its backup again, and takes records');
    for (const listener of this.#listeners) listener();
  }

  /** Takes it back, whoever has it. */
  async reopen(sinceMs: number): Promise<Owner | undefined> {
    const { folder, environment, clusterId } = this.#options;
    await this.look();
    if (this.successor === undefined) return this.#owner;
    this.know(await becomeOwner(folder, environment, { clusterId, sinceMs }, () => true));
    return this.#owner;
  }
}
