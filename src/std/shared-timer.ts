/** Periodic tasks with the same interval share a timer, because waking an idle process costs more than most of them. */
import type { TimerHandle, Timers } from './environment.ts';

/** The interval of a broker's frequent checks. */
export const TICK_MS = 250;

interface Round {
  readonly timer: TimerHandle;
  readonly calls: Set<() => void>;
}

const roundsOf = new WeakMap<Timers, Map<number, Round>>();

/** Runs `callback` once, within `intervalMs`. A task that asks again from its callback gets the whole interval. */
export function onSharedTimer(timers: Timers, intervalMs: number, callback: () => void): TimerHandle {
  const rounds = roundsOf.get(timers) ?? new Map<number, Round>();
  const round: Round = rounds.get(intervalMs) ?? {
    calls: new Set(),
    timer: timers.after(intervalMs, () => {
      rounds.delete(intervalMs);
      for (const each of round.calls) each();
    }),
  };
  roundsOf.set(timers, rounds.set(intervalMs, round));
  const call = (): void => callback();
  round.calls.add(call);
  return {
    cancel() {
      round.calls.delete(call);
      if (round.calls.size > 0 || rounds.get(intervalMs) !== round) return;
      round.timer.cancel();
      rounds.delete(intervalMs);
    },
  };
}
