/** Reports deleted local replicas to the controller until it clears their deletion markers. */

import { BackgroundTask } from '../../../std/background-task.ts';
import type { ReplicaId } from '../../../std/brands.ts';
import type { Timers } from '../../../std/environment.ts';
import type { ChangeClient } from '../controller/change-client.ts';
import type { MetadataStateMachine } from '../metadata/metadata-state-machine.ts';

const REPLICAS_PER_CHANGE_MAX = 1000;
const TIMEOUT_MS = 10_000;
const INTERVAL_MS = 1000;

export interface RemovalReporterOptions {
  readonly changes: ChangeClient;
  readonly stateMachine: MetadataStateMachine;
  readonly timers: Timers;
  fail(error: unknown): void;
}

export class RemovalReporter {
  readonly task: BackgroundTask;
  readonly #options: RemovalReporterOptions;
  readonly #removed = new Set<ReplicaId>();

  constructor(options: RemovalReporterOptions) {
    this.#options = options;
    this.task = new BackgroundTask({
      timers: options.timers,
      intervalMs: INTERVAL_MS,
      run: () => this.#run(),
      fail: (error) => options.fail(error),
    });
  }

  report(replicaIds: readonly ReplicaId[]): void {
    for (const id of replicaIds) this.#removed.add(id);
    this.task.trigger();
  }

  async #run(): Promise<void> {
    const { changes, stateMachine } = this.#options;
    while (this.#removed.size > 0) {
      const replicaIds: ReplicaId[] = [];
      for (const id of this.#removed) {
        // A removal always follows its marker, so a missing marker was already cleared.
        if (!stateMachine.image.deletionMarkers.has(id)) this.#removed.delete(id);
        else if (replicaIds.length < REPLICAS_PER_CHANGE_MAX) replicaIds.push(id);
      }
      if (replicaIds.length === 0) return;
      const executed = await changes.execute<'replicasRemoved'>({ kind: 'replicasRemoved', replicaIds }, TIMEOUT_MS);
      if (executed.kind === 'timedOut') return;
      for (const id of replicaIds) this.#removed.delete(id);
    }
  }
}
