/**
 * Deletes the tiered objects of deleted topics. It runs on the controller, which alone can be sure that a topic does
 * not exist. The topic must be missing in two checks, far enough apart for reads and uploads to have stopped, and no
 * recovery point may need it.
 */

import { TIER } from '../../broker/partition/tier/tiered-extent.ts';
import type { Environment, TimerHandle } from '../../std/environment.ts';
import { foldersIn } from '../../std/folders-in.ts';
import { type ObjectStore, ObjectStoreError } from '../../std/object-store.ts';
import type { BackupNeeds } from './backup-needs.ts';
import type { BucketProblems } from './bucket-problems.ts';

export interface DeletedTopicsOptions {
  readonly store: ObjectStore;
  readonly prefix: string;
  readonly environment: Pick<Environment, 'clock' | 'timers'>;
  readonly problems: BucketProblems;
  readonly needs: BackupNeeds;
  readonly intervalMs: number;
  /** All topic ids committed before the call. Undefined unless this broker is confirmed as the controller. */
  topicIds(): Promise<ReadonlySet<string> | undefined>;
}

export class DeletedTopics {
  readonly #options: DeletedTopicsOptions;
  /** When each topic was first found missing. */
  #missing = new Map<string, number>();
  #timer: TimerHandle | undefined;
  #isStopped = false;

  constructor(options: DeletedTopicsOptions) {
    this.#options = options;
  }

  start(): void {
    const { environment, intervalMs, problems } = this.#options;
    this.#poll()
      .catch((error: unknown) => {
        if (error instanceof ObjectStoreError) problems.failed('delete', error);
      })
      .finally(() => {
        if (!this.#isStopped) this.#timer = environment.timers.after(intervalMs, () => this.start());
      });
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }

  async #poll(): Promise<void> {
    const { environment, intervalMs, topicIds } = this.#options;
    if ((await topicIds()) === undefined) {
      this.#missing.clear();
      return;
    }
    const found = await foldersIn(this.#options.store, this.#options.prefix + TIER);
    // Read after the listing, so that every listed topic was created before this call.
    const existing = await topicIds();
    if (existing === undefined) return;
    const nowMs = environment.clock.monotonicMs();
    const missing = new Map<string, number>();
    for (const topicId of found) {
      if (!existing.has(topicId)) missing.set(topicId, this.#missing.get(topicId) ?? nowMs);
    }
    this.#missing = missing;
    if (missing.size === 0) return;
    const now = await this.#options.needs.look();
    for (const [topicId, sinceMs] of missing) {
      if ((await now.isTopicNeeded(topicId)) || nowMs - sinceMs < intervalMs) continue;
      await this.#remove(topicId);
      missing.delete(topicId);
    }
  }

  async #remove(topicId: string): Promise<void> {
    const { store, prefix, problems } = this.#options;
    const folder = `${prefix}${TIER}${topicId}/`;
    for (let after = folder; !this.#isStopped;) {
      const { objects, isLast } = await store.list(folder, after);
      const keys = objects.map(({ key }) => key);
      if (keys.length > 0) await store.remove(keys);
      problems.succeeded('delete');
      if (isLast) return;
      after = keys.at(-1)!;
    }
  }
}
