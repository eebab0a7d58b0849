/**
 * Warns about clock skew and, on the controller, commits the agreed time. The committed time is a lower bound in case
 * all clocks restart too early. It never moves back, so it follows a jump of all clocks only after ten minutes.
 */

import type { RaftGroups } from '../../../raft/raft-group.ts';
import { BackgroundTask } from '../../../std/background-task.ts';
import { METADATA_GROUP_ID } from '../../../std/brands.ts';
import type { Clock, Timers } from '../../../std/environment.ts';
import type { Log } from '../../../std/log.ts';
import type { ChangeClient } from '../controller/change-client.ts';
import type { MetadataImage } from '../metadata/metadata-image.ts';
import type { MetadataStateMachine } from '../metadata/metadata-state-machine.ts';
import type { ClusterTime } from './cluster-time.ts';

const INTERVAL_MS = 10_000;
const COMMIT_TIMEOUT_MS = 5_000;
const JUMP_LASTS_ROUNDS = 60;
const JUMP_MIN_MS = 60_000;
const DISAGREEMENT_WARN_MS = 60_000;
const OWN_OFFSET_WARN_MS = 60_000;

export interface ClusterClockOptions {
  readonly raft: RaftGroups;
  readonly stateMachine: MetadataStateMachine;
  readonly changes: ChangeClient;
  readonly time: ClusterTime;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly log: Log;
  /** The time is committed only if something in the image depends on it. */
  isNeeded(image: MetadataImage): boolean;
  fail(error: unknown): void;
}

export class ClusterClock {
  readonly task: BackgroundTask;
  readonly #options: ClusterClockOptions;
  /** The last committed time, and the local monotonic time from which it is extrapolated. */
  #base: { readonly timeMs: number; readonly atMs: number } | undefined;
  /** Consecutive rounds in which the clocks were well ahead of the extrapolated time. */
  #roundsAhead = 0;
  #warning: string | undefined;

  constructor(options: ClusterClockOptions) {
    this.#options = options;
    const { stateMachine, timers } = options;
    this.task = new BackgroundTask({
      timers,
      intervalMs: INTERVAL_MS,
      run: () => this.#run(),
      fail: (error) => options.fail(error),
    });
    stateMachine.onImageChanged(() => this.#observe());
  }

  /** Runs on every broker, because any of them may become the controller. */
  #observe(): void {
    const timeMs = this.#options.stateMachine.image.clusterTimeMs;
    if (timeMs === undefined || this.#base?.timeMs === timeMs) return;
    this.#base = { timeMs, atMs: this.#options.clock.monotonicMs() };
  }

  async #run(): Promise<void> {
    this.#warn();
    const { raft, stateMachine, changes, time, clock, isNeeded } = this.#options;
    const group = raft.get(METADATA_GROUP_ID);
    if (group === undefined || group.role !== 'leader' || !group.isReady || !isNeeded(stateMachine.image)) return;
    this.#observe();
    const agreedMs = time.agreedMs();
    if (agreedMs === undefined) return;
    const atMs = clock.monotonicMs();
    const limitMs = this.#limitMs(agreedMs, atMs);
    const timeMs = Math.floor(Math.min(agreedMs, limitMs));
    if (timeMs <= (stateMachine.image.clusterTimeMs ?? 0)) return;
    const executed = await changes.execute<'clusterTime'>({ kind: 'clusterTime', timeMs }, COMMIT_TIMEOUT_MS);
    // Extrapolate from when the time was chosen, not from when it was applied.
    if (executed.kind === 'done' && stateMachine.image.clusterTimeMs === timeMs) this.#base = { timeMs, atMs };
  }

  /** The latest plausible time: the last commit plus the elapsed time, unless a jump has persisted. */
  #limitMs(agreedMs: number, atMs: number): number {
    if (this.#base === undefined) return agreedMs;
    const limitMs = this.#base.timeMs + (atMs - this.#base.atMs);
    if (agreedMs - limitMs < JUMP_MIN_MS) this.#roundsAhead = 0;
    else if (++this.#roundsAhead > JUMP_LASTS_ROUNDS) return agreedMs;
    return limitMs;
  }

  /** Logs once per change of state. */
  #warn(): void {
    const { time, log } = this.#options;
    const offsetMs = time.ownOffsetMs();
    let warning: string | undefined;
    if (offsetMs !== undefined && Math.abs(offsetMs) > OWN_OFFSET_WARN_MS) warning = OWN_CLOCK_WRONG;
    else if (time.disagreementMs() > DISAGREEMENT_WARN_MS) warning = NO_AGREEMENT;
    if (warning === this.#warning) return;
    this.#warning = warning;
    if (warning === undefined) log.info({}, "The brokers' clocks agree again");
    else log.warn({ secondsAheadOfThisBroker: time.offsetsSeconds() }, warning);
  }
}

const OWN_CLOCK_WRONG =
  "This broker's clock differs from a majority of controller.quorum.voters: using their time until it is corrected";
const NO_AGREEMENT =
  'The clocks of a majority of controller.quorum.voters are unknown or too far apart: time-based deletion is paused until they agree';
