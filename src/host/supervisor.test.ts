import { expect, test } from 'vitest';
import { SimulatedTime } from '../../test/simulation/simulated-clock.ts';
import { SILENT_LOG } from '../std/log.ts';
import { type Ending, KILL_AFTER_MS, type ProcessEvents, STABLE_MS, Supervisor } from './supervisor.ts';

const WATCHDOG_MS = 20_000;

function startHost() {
  const time = new SimulatedTime();
  const machine = time.machine();
  const processes = new Map<number, ProcessEvents>();
  const actions: string[] = [];
  const messages: string[] = [];
  const record = (_: object, message: string): void => void messages.push(message);
  const supervisor = new Supervisor({
    ids: [1, 1001, 2001],
    spawn(index, events) {
      processes.set(index, events);
      actions.push(`spawn ${index}`);
      return { pid: 100 + index, signal: (name) => actions.push(`${name} ${index}`) };
    },
    clock: time,
    timers: machine,
    watchdogMs: WATCHDOG_MS,
    log: { ...SILENT_LOG, warn: record, error: record },
    exit: (code) => actions.push(`exit ${code}`),
  });
  supervisor.start();
  return {
    time,
    machine,
    supervisor,
    messages,
    /** What the supervisor has done since the last call. */
    done: () => actions.splice(0),
    lock: (index: number) => processes.get(index)!.locked(),
    pulse: (index: number) => processes.get(index)!.alive(),
    end: (index: number, ending: Ending) => processes.get(index)!.exited(ending),
  };
}

type Host = ReturnType<typeof startHost>;

function runningHost(): Host {
  const host = startHost();
  for (const index of [0, 1, 2]) host.lock(index);
  host.done();
  return host;
}

async function restartDelay({ time, end, done }: Host, ending: Ending): Promise<number> {
  const endMs = time.now;
  end(1, ending);
  await time.runUntilTrue(() => done().includes('spawn 1'));
  return time.now - endMs;
}

test('the other brokers start once the first has locked its directories, and only once', async () => {
  const { time, done, lock, end } = startHost();
  end(0, 1);
  await time.runFor(1_000);
  expect(done()).toEqual(['spawn 0', 'spawn 0']);
  lock(0);
  expect(done()).toEqual(['spawn 1', 'spawn 2']);
  end(0, 'SIGKILL');
  await time.runFor(1_000);
  lock(0);
  expect(done()).toEqual(['spawn 0']);
});

test("the first broker's refusal stands for all, and the operator learns whose data its directories hold", () => {
  const { done, end, messages } = startHost();
  end(0, 2);
  expect(done()).toEqual(['spawn 0', 'exit 2']);
  expect(messages.at(-1)).toContain('broker-1001, broker-2001');
});

test('restarts back off up to a limit, until a broker has run for long or has stopped gracefully', async () => {
  const host = runningHost();
  const delays: number[] = [];
  for (let crash = 0; crash < 9; crash++) delays.push(await restartDelay(host, crash % 2 === 0 ? 1 : 'SIGKILL'));
  expect(delays).toEqual([250, 500, 1_000, 2_000, 4_000, 8_000, 16_000, 30_000, 30_000]);
  await host.time.runFor(STABLE_MS);
  expect([await restartDelay(host, 1), await restartDelay(host, 1)]).toEqual([250, 500]);
  expect(await restartDelay(host, 0)).toBe(250);
});

test('a broker that refuses to run waits for SIGHUP, while the others go on', async () => {
  const { time, supervisor, done, end, messages } = runningHost();
  end(1, 2);
  expect(messages).toEqual([expect.stringMatching(/^Broker 1001 .*SIGHUP to start it$/)]);
  await time.runFor(STABLE_MS);
  expect(done()).toEqual([]);
  supervisor.reload();
  expect(done()).toEqual(['SIGHUP 0', 'spawn 1', 'SIGHUP 2']);
  for (const index of [0, 1, 2]) end(index, 2);
  expect(done()).toEqual(['exit 2']);
});

test('SIGHUP ends a backoff without starting the broker twice', async () => {
  const { time, supervisor, done, end } = runningHost();
  end(1, 1);
  supervisor.reload();
  await time.runFor(STABLE_MS);
  expect(done()).toEqual(['SIGHUP 0', 'spawn 1', 'SIGHUP 2']);
});

test('SIGHUP is held back until a broker handles it', () => {
  const { supervisor, done, lock } = startHost();
  supervisor.reload();
  expect(done()).toEqual(['spawn 0']);
  lock(0);
  expect(done()).toEqual(['SIGHUP 0', 'spawn 1', 'spawn 2']);
});

test('a stop reaches all brokers at once, cancels restarts and ignores further signals', async () => {
  const { time, supervisor, done, end } = runningHost();
  end(1, 1);
  supervisor.stop();
  supervisor.stop();
  supervisor.reload();
  end(0, 0);
  await time.runFor(1_000);
  expect(done()).toEqual(['SIGTERM 0', 'SIGTERM 2']);
  end(2, 0);
  await time.runFor(KILL_AFTER_MS);
  expect(done()).toEqual(['exit 0']);
});

test('a stop during the start starts no further broker', () => {
  const { supervisor, done, lock, end } = startHost();
  supervisor.stop();
  lock(0);
  end(0, 'SIGTERM');
  expect(done()).toEqual(['spawn 0', 'SIGTERM 0', 'exit 0']);
});

test('a broker that does not stop is killed, and the exit code says so', async () => {
  const { time, supervisor, done, end } = runningHost();
  supervisor.stop();
  end(0, 0);
  end(1, 0);
  await time.runFor(KILL_AFTER_MS - 1);
  expect(done()).toEqual(['SIGTERM 0', 'SIGTERM 1', 'SIGTERM 2']);
  await time.runFor(1);
  end(2, 'SIGKILL');
  expect(done()).toEqual(['SIGKILL 2', 'exit 1']);
});

test('only a broker whose pulses have ended is killed, and not one that is starting', async () => {
  const host = runningHost();
  host.pulse(1);
  for (let pulses = 0; pulses < 4; pulses++) {
    host.pulse(0);
    await host.time.runFor(WATCHDOG_MS / 2);
  }
  expect(host.done()).toEqual(['SIGKILL 1']);
  host.pulse(0);
  host.end(0, 1);
  host.end(1, 'SIGKILL');
  await host.time.runFor(10 * WATCHDOG_MS);
  expect(host.done()).toEqual(['spawn 0', 'spawn 1']);
});

test('the watchdog leaves a stopping broker all of its time', async () => {
  const { time, supervisor, pulse, done } = runningHost();
  pulse(0);
  supervisor.stop();
  await time.runFor(KILL_AFTER_MS - 1);
  expect(done()).not.toContain('SIGKILL 0');
});

test('a pause of the whole host kills no broker', async () => {
  const { time, machine, pulse, done } = runningHost();
  pulse(0);
  machine.pause();
  await time.runFor(10 * WATCHDOG_MS);
  machine.resume();
  await time.runFor(WATCHDOG_MS / 2);
  expect(done()).toEqual([]);
});
