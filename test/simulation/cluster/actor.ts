/** The base class of simulated clients. */
import type { ClusterPlan } from './cluster-plan.ts';
import type { ClusterTruth } from './cluster-truth.ts';
import type { SimulatedHistory } from './simulated-history.ts';
import type { VirtualClient } from './virtual-client.ts';

export interface ActorContext {
  readonly client: VirtualClient;
  readonly history: SimulatedHistory;
  /** The mean pause between two actions. It changes with the tempo of the run. */
  readonly paceMs: number;
  readonly truth: ClusterTruth;
  readonly plan: Pick<ClusterPlan, 'commitNoteBytes' | 'memberBytes' | 'newProducers' | 'overrides' | 'properties'>;
}

/** The longest sleep between checks for a tempo change. */
export const NAP_MS = 2_000;

export abstract class Actor {
  protected readonly context: ActorContext;
  #stopping = false;
  #ended: Promise<void> | undefined;
  isEnded = false;

  constructor(context: ActorContext) {
    this.context = context;
  }

  /** `failed` is called if the actor throws. */
  start(failed: (error: unknown) => void): void {
    this.#ended = this.run()
      .catch(failed)
      .then(() => {
        this.isEnded = true;
        this.context.client.close();
      });
  }

  /** Resolves when all pending operations have an outcome. */
  stop(): Promise<void> {
    this.#stopping = true;
    return this.#ended ?? Promise.resolve();
  }

  protected get isRunning(): boolean {
    return !this.#stopping;
  }

  /** Sleeps until the next action, in steps, so that the actor wakes up when a calm period ends. */
  protected async pace(): Promise<void> {
    const { client } = this.context;
    const { time, random } = client.options;
    const paces = random.next() * 2;
    const beganMs = time.now;
    for (;;) {
      const leftMs = beganMs + paces * this.context.paceMs - time.now;
      await client.sleep(Math.min(Math.max(0, leftMs), NAP_MS));
      if (leftMs <= NAP_MS || !this.isRunning) return;
    }
  }

  protected abstract run(): Promise<void>;
}
