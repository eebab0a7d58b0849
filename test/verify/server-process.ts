import { type ChildProcess, type SpawnOptions, spawn } from 'node:child_process';
import { until } from '../support/until.ts';

export interface ServerProcess {
  readonly process: ChildProcess;
  stop(): Promise<void>;
}

/** Starts a third-party server, and resolves once `isUp` holds. */
export async function startServer(
  [command, ...args]: readonly string[],
  isUp: () => Promise<boolean>,
  options: SpawnOptions = {},
): Promise<ServerProcess> {
  const child = spawn(command!, args, { stdio: ['ignore', 'ignore', 'inherit'], ...options });
  const ended = new Promise((resolve) => child.once('exit', resolve).once('error', resolve));
  await until(() => {
    if (child.exitCode !== null || child.signalCode !== null) throw new Error(`${command} did not start`);
    return isUp();
  });
  const stop = async (): Promise<void> => {
    child.kill('SIGKILL');
    await ended;
  };
  return { process: child, stop };
}
