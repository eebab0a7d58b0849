/**
 * Runs the brokers of a host as processes, and restarts those that exit or freeze.
 *
 * The first broker starts alone. Until it has checked and locked its data directory, which contains those of the
 * others, its refusal stands for all: a wrong file or a second start then leaves no trace.
 */
import { hostedFolder } from '../broker/config/host-layout.ts';
import type { Clock, TimerHandle, Timers } from '../std/environment.ts';
import type { Log } from '../std/log.ts';
import { EXIT } from './exit-codes.ts';

export const RESTART_MS_MIN = 250;
export const RESTART_MS_MAX = 30_000;
/** A broker that has run for this long is restarted after the shortest delay again. */
export const STABLE_MS = 60_000;
/** Above the 30 s after which a broker gives up by itself, and below the 45 s that deploy/ allows. */
export const KILL_AFTER_MS = 35_000;
/** Silence is counted in steps, so that a pause of the whole host counts as one. */
const WATCH_STEP_MS = 1_000;

export interface BrokerProcess {
  readonly pid: number | undefined;
  signal(name: 'SIGTERM' | 'SIGHUP' | 'SIGKILL'): void;
}

/** The exit code, the name of the fatal signal, or why there was no process. */
export type Ending = number | string;

/** A broker that is still loading dies of the signal. */
const GRACEFUL_ENDINGS: readonly Ending[] = [EXIT.stopped, 'SIGTERM', 'SIGINT', 'SIGQUIT'];

export interface ProcessEvents {
  /** The broker has locked its directories, and handles SIGHUP. */
  locked(): void;
  /** The broker has started, and its event loop runs. */
  alive(): void;
  exited(ending: Ending): void;
}

export interface SupervisorOptions {
  /** The brokers' ids, by index. */
  readonly ids: readonly number[];
  /** Never throws, and reports no event before it returns. */
  spawn(index: number, events: ProcessEvents): BrokerProcess;
  /** A broker that has reported itself alive is killed when it has not done so again for this long. */
  readonly watchdogMs: number | undefined;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly log: Log;
  /** Called once, when no broker is left. */
  exit(code: number): void;
}

interface Slot {
  readonly index: number;
  readonly id: number;
  /** A slot with neither a process nor a timer waits for the first broker, or has refused to start. */
  process?: BrokerProcess | undefined;
  restart?: TimerHandle | undefined;
  watchdog?: TimerHandle | undefined;
  isLocked: boolean;
  isReloadDue: boolean;
  delayMs: number;
}

export class Supervisor {
  readonly #options: SupervisorOptions;
  readonly #slots: readonly Slot[];
  #phase: 'first' | 'all' | 'stopping' = 'first';
  #hasFailedToStop = false;
  #killTimer: TimerHandle | undefined;

  constructor(options: SupervisorOptions) {
    this.#options = options;
    this.#slots = options.ids.map((id, index) => ({
      index,
      id,
      isLocked: false,
      isReloadDue: false,
      delayMs: RESTART_MS_MIN,
    }));
  }

  start(): void {
    this.#spawn(this.#slots[0]!);
  }

  /** Passes SIGHUP on, and tries again to start the brokers that are not running. */
  reload(): void {
    if (this.#phase === 'stopping') return;
    for (const slot of this.#slots) {
      if (slot.process === undefined) {
        if (this.#phase === 'all') this.#spawn(slot);
      } else if (slot.isLocked) slot.process.signal('SIGHUP');
      // The signal would kill a process that has no handler yet.
      else slot.isReloadDue = true;
    }
  }

  stop(): void {
    if (this.#phase === 'stopping') return;
    this.#phase = 'stopping';
    const { timers, log } = this.#options;
    for (const slot of this.#slots) {
      slot.restart?.cancel();
      slot.restart = undefined;
      slot.process?.signal('SIGTERM');
    }
    this.#killTimer = timers.after(KILL_AFTER_MS, () => {
      for (const { id, process } of this.#slots) {
        if (process === undefined) continue;
        log.error({ broker: id }, `Killing broker ${id}, which did not stop within ${KILL_AFTER_MS / 1000} s`);
        process.signal('SIGKILL');
      }
    });
    this.#exitIfEmpty();
  }

  #spawn(slot: Slot): void {
    const { spawn, clock, log } = this.#options;
    const startMs = clock.monotonicMs();
    slot.restart?.cancel();
    slot.restart = undefined;
    slot.isLocked = false;
    slot.isReloadDue = false;
    slot.process = spawn(slot.index, {
      locked: () => this.#locked(slot),
      alive: () => this.#watch(slot, 0),
      exited: (ending) => this.#exited(slot, ending, clock.monotonicMs() - startMs),
    });
    const { pid } = slot.process;
    if (pid !== undefined) log.info({ event: 'broker-spawned', broker: slot.id, pid }, `Starting broker ${slot.id}`);
  }

  #locked(slot: Slot): void {
    slot.isLocked = true;
    if (slot.isReloadDue) slot.process?.signal('SIGHUP');
    if (this.#phase !== 'first') return;
    this.#phase = 'all';
    for (const other of this.#slots.slice(1)) this.#spawn(other);
  }

  #watch(slot: Slot, silentMs: number): void {
    const { watchdogMs, timers, log } = this.#options;
    slot.watchdog?.cancel();
    if (watchdogMs === undefined || this.#phase === 'stopping') return;
    if (silentMs < watchdogMs) {
      slot.watchdog = timers.after(WATCH_STEP_MS, () => this.#watch(slot, silentMs + WATCH_STEP_MS));
      return;
    }
    log.error(
      { event: 'broker-frozen', broker: slot.id },
      `Killing broker ${slot.id}, which has been frozen for ${silentMs / 1000} s`,
    );
    slot.process?.signal('SIGKILL');
  }

  #exited(slot: Slot, ending: Ending, ranMs: number): void {
    const { timers, log } = this.#options;
    const { id } = slot;
    const fields = { event: 'broker-exited', broker: id, ending };
    const how = typeof ending === 'number' ? `exited with code ${ending}` : `ended (${ending})`;
    slot.process = undefined;
    slot.watchdog?.cancel();
    if (this.#phase === 'stopping') {
      if (!GRACEFUL_ENDINGS.includes(ending)) {
        this.#hasFailedToStop = true;
        log.error(fields, `Broker ${id} ${how} instead of stopping gracefully`);
      }
    } else if (ending === EXIT.refused) {
      const others = this.#options.ids.slice(1).map(hostedFolder).join(', ');
      const shared = slot.index === 0 ? `. Its directories also hold the data of the other brokers: ${others}` : '';
      const next = this.#isEmpty() ? '' : '. The other brokers keep running. Fix the cause and send SIGHUP to start it';
      log.error(fields, `Broker ${id} cannot run as configured, for the reason above${next}${shared}`);
    } else {
      if (ranMs >= STABLE_MS || ending === EXIT.stopped) slot.delayMs = RESTART_MS_MIN;
      log[ending === EXIT.stopped ? 'info' : 'error'](
        fields,
        `Broker ${id} ${how}; restarting it in ${slot.delayMs} ms`,
      );
      slot.restart = timers.after(slot.delayMs, () => this.#spawn(slot));
      slot.delayMs = Math.min(2 * slot.delayMs, RESTART_MS_MAX);
    }
    this.#exitIfEmpty();
  }

  #isEmpty(): boolean {
    return this.#slots.every(({ process, restart }) => process === undefined && restart === undefined);
  }

  #exitIfEmpty(): void {
    if (!this.#isEmpty()) return;
    this.#killTimer?.cancel();
    const stopped = this.#hasFailedToStop ? EXIT.failed : EXIT.stopped;
    this.#options.exit(this.#phase === 'stopping' ? stopped : EXIT.refused);
  }
}
