/**
 * Watches over the clocks: says when they do not agree, and on the leader of the metadata group commits the time on which they do. That is the memory of a cluster whose clocks may all begin behind
 * after a restart, and what brokers of earlier versions delete by: so it follows a jump of all clocks only once that has lasted, because it never goes back.
 */

import type { RaftGroups } from '../../raft/raft-group.ts';
import { BackgroundTask } from '../../std/background-task.ts';
import { METADATA_GROUP_ID } from '../../std/brands.ts';
import type { Clock, Timers } from '../../std/environment.ts';
import type { Log } from '../../std/log.ts';
import { type ChangeClient, SERVICE } from './change-client.ts';
import type { ClusterTime } from './cluster-time.ts';
import { encodeMessage } from './metadata-change.ts';
import type { MetadataImage } from './metadata-image.ts';
import type { MetadataStateMachine } from './metadata-state-machine.ts';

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
  /** Whether anything in the image depends on time; without, nothing is committed. */
  isNeeded(image: MetadataImage): boolean;
  fail(error: unknown): void;
}

export class ClusterClock {
  readonly task: BackgroundTask;
  readonly #options: ClusterClockOptions;
  /** The last committed time and when, on the monotonic clock of this broker, it was at most that. */
  #base: { readonly timeMs: number; readonly atMs: number } | undefined;
  /** Rounds since the clocks are further than time can have passed. */
  #roundsAhead = 0;
  #warning: string | undefined;

  constructor(options: ClusterClockOptions) {
    this.#options = options;
    const { raft, stateMachine, clock, timers } = options;
    this.task = new BackgroundTask({
      timers,
      intervalMs: INTERVAL_MS,
      run: () => this.#run(),
      fail: (error) => options.fail(error),
    });
    // Leaders of earlier versions ask for it.
    raft.serve(SERVICE.wallClock, () => Promise.resolve(encodeMessage({ wallMs: clock.wallMs() })));
    stateMachine.onImageChanged(() => this.#observe());
  }

  /** Every broker notes each commit when it applies it, to go on from there if it comes to lead. */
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
    // The time was right when it was decided, not when it was applied.
    if (executed.kind === 'done' && stateMachine.image.clusterTimeMs === timeMs) this.#base = { timeMs, atMs };
  }

  /** How late it can be: as much later than the last time as passed since, unless the clocks say otherwise for long. */
  #limitMs(agreedMs: number, atMs: number): number {
    if (this.#base === undefined) return agreedMs;
    const limitMs = this.#base.timeMs + (atMs - this.#base.atMs);
    if (agreedMs - limitMs < JUMP_MIN_MS) this.#roundsAhead = 0;
    else if (++this.#roundsAhead > JUMP_LASTS_ROUNDS) return agreedMs;
    return limitMs;
  }

  /** Says once what is wrong with the clocks, and when it is over. */
  #warn(): void {
    const { time, log } = this.#options;
    const offsetMs = time.ownOffsetMs();
    let warning: string | undefined;
    if (offsetMs !== undefined && Math.abs(offsetMs) > OWN_OFFSET_WARN_MS) warning = OWN_CLOCK_WRONG;
    else if (time.disagreementMs() > DISAGREEMENT_WARN_MS) warning = NO_AGREEMENT;
    if (warning === this.#warning) return;
    this.#warning = warning;
    if (warning === undefined) log.info({}, 'The clocks of the brokers agree');
    else log.warn({ secondsAheadOfThisBroker: time.offsetsSeconds() }, warning);
  }
}

const OWN_CLOCK_WRONG =
  'The clock of this broker is wrong, going by those of a majority of controller.quorum.voters: until it is set, their time is used';
const NO_AGREEMENT =
  'The clocks of a majority of controller.quorum.voters are not known or too far apart: until they agree, nothing is deleted for its age';
