import { type ChildProcess, spawn } from 'node:child_process';
import type { Readable } from 'node:stream';
import { THREAD_POOL_SIZE } from '../../node/disk/thread-pool-gate.ts';
import type { LogOutput } from '../../node/log-output.ts';
import { missingAllocatorSettings } from '../../node/tuning/allocator-environment.ts';
import { messageOf } from '../../std/message-of.ts';
import type { BrokerProcess, ProcessEvents } from '../supervisor.ts';
import { ALIVE_MESSAGE, INDEX_VARIABLE, LOCKED_MESSAGE } from './supervisor-link.ts';

const BLOCKED_CHECK_MS = 500;

export interface BrokerCommand {
  /** The arguments of Node that run a broker. */
  readonly args: readonly string[];
  readonly output: Pick<LogOutput, 'write' | 'isBlocked'>;
  spawned(index: number, child: ChildProcess): void;
}

/** The broker stays in this process group, so that Ctrl-Z and a kill of the group reach it. */
export function spawnBroker(
  { args, output, spawned }: BrokerCommand,
  index: number,
  events: ProcessEvents,
): BrokerProcess {
  const env = {
    ...process.env,
    ...Object.fromEntries(missingAllocatorSettings()),
    UV_THREADPOOL_SIZE: process.env.UV_THREADPOOL_SIZE || `${THREAD_POOL_SIZE}`,
    [INDEX_VARIABLE]: `${index}`,
  };
  let child: ChildProcess;
  try {
    child = spawn(process.execPath, args, { env, stdio: ['ignore', 'pipe', 'inherit', 'ipc'] });
  } catch (error) {
    setImmediate(() => events.exited(messageOf(error)));
    return { pid: undefined, signal: () => {} };
  }
  const { pid } = child;
  child.on('error', (error) => {
    if (pid === undefined) events.exited(error.message);
  });
  if (pid === undefined) return { pid, signal: () => {} };
  spawned(index, child);
  forwardLines(child.stdout!, output, () => child.exitCode === null && child.signalCode === null);
  child.on('message', (message) => {
    if (message === LOCKED_MESSAGE) events.locked();
    else if (message === ALIVE_MESSAGE) events.alive();
  });
  child.on('close', (code, signal) => events.exited(code ?? signal!));
  return { pid, signal: (name) => void child.kill(name) };
}

/** Brokers that shared the output would write into each other's long lines. */
function forwardLines(input: Readable, output: BrokerCommand['output'], isRunning: () => boolean): void {
  let rest = '';
  // A blocked output must block the broker's too, which reports it to flotilla doctor.
  const pace = (): void => {
    if (output.isBlocked && isRunning()) {
      input.pause();
      setTimeout(pace, BLOCKED_CHECK_MS);
    } else input.resume();
  };
  input.setEncoding('utf8');
  input.on('data', (text: string) => {
    const lines = (rest + text).split('\n');
    rest = lines.pop()!;
    for (const line of lines) output.write(`${line}\n`);
    pace();
  });
  input.on('end', () => {
    if (rest !== '') output.write(`${rest}\n`);
  });
}
