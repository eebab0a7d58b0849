/**
 * A producer and a group consumer, on a topic of their own. Each is a process that uses its library as the README
 * does, with the arguments `produce|consume BOOTSTRAP TOPIC MODE`.
 *
 * A producer sends each line of its input as key and value, and then prints `sent` or `failed REASON`. A consumer prints
 * `received VALUE`, and ends at an error that its library passes on. Other lines are the library's log.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { RunningProgram } from '../running-program.ts';
import type { Client } from './clients.ts';
import type { History, Role } from './outcome.ts';
import { startProgram } from './start-program.ts';

const SEND_INTERVAL_MS = 200;

/** Runs until the current test ends, and keeps adding to the history that it returns. */
export function startApplication({ library, mode }: Client, bootstrap: string, topic: string): History {
  const history: History = { sends: [], receivedMs: new Map(), ends: {} };
  const run = (role: Role, command: string, follow: typeof produce): void => {
    const program = startProgram(library, [command, bootstrap, topic, mode]);
    follow(program, history).catch(async () => {
      history.ends[role] = lastError(await program.finalLog());
    });
  };
  run('producer', 'produce', produce);
  run('consumer', 'consume', consume);
  return history;
}

async function produce(program: RunningProgram, { sends }: History): Promise<never> {
  for (; ; await sleep(SEND_INTERVAL_MS)) {
    const value = `${sends.length}`;
    const beganMs = performance.now();
    program.writeLine(value);
    const [, error] = await nextMatch(program, /^(?:sent|failed (.*))$/);
    sends.push({ value, beganMs, endedMs: performance.now(), ...(error !== undefined && { error }) });
  }
}

async function consume(program: RunningProgram, { receivedMs }: History): Promise<never> {
  for (;;) {
    const [, value] = await nextMatch(program, /^received (.*)$/);
    if (!receivedMs.has(value!)) receivedMs.set(value!, performance.now());
  }
}

async function nextMatch(program: RunningProgram, pattern: RegExp): Promise<RegExpExecArray> {
  for (;;) {
    const match = pattern.exec(await program.nextLine());
    if (match !== null) return match;
  }
}

/** The frames of a stack trace are indented. */
function lastError(log: string): string {
  return log.split('\n').findLast((line) => /^\w/.test(line) && !line.startsWith('Node.js v')) ?? 'no message';
}
