/**
 * Runs a command, and leaves none of its processes behind. Brokers detach from the test that starts them, so they are
 * found by a variable that they inherit. That works only on Linux.
 */
import { type SpawnOptions, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { readdirSync, readFileSync } from 'node:fs';
import { constants } from 'node:os';

const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;
const PARENT = process.ppid;
const POLL_MS = 200;

/** Resolves to whether the command succeeded. A signal ends this process too. */
export async function runContained(
  file: string,
  args: readonly string[],
  options: SpawnOptions = {},
): Promise<boolean> {
  const marker = `TEST_RUN_${randomBytes(8).toString('hex')}`;
  const child = spawn(file, args, {
    stdio: 'inherit',
    ...options,
    env: { ...(options.env ?? process.env), [marker]: '1' },
  });
  const killAll = (): void => {
    child.kill('SIGKILL');
    // A process may have started another just before it was killed.
    while (process.platform === 'linux' && killMarked(marker) > 0);
  };
  const exit = (signal: NodeJS.Signals): never => process.exit(128 + constants.signals[signal]);
  process.on('exit', killAll);
  for (const signal of SIGNALS) process.on(signal, exit);
  // npm passes a signal only to the shell that runs its script, and that shell may die without passing it on.
  const isOrphan = (): boolean => process.env.npm_lifecycle_event !== undefined && process.ppid !== PARENT;
  const poll = setInterval(() => isOrphan() && exit('SIGTERM'), POLL_MS);
  try {
    const [code] = await once(child, 'exit');
    return code === 0;
  } finally {
    clearInterval(poll);
    killAll();
    process.off('exit', killAll);
    for (const signal of SIGNALS) process.off(signal, exit);
  }
}

function killMarked(marker: string): number {
  let killed = 0;
  for (const pid of readdirSync('/proc').filter((name) => /^\d+$/.test(name))) {
    try {
      if (!readFileSync(`/proc/${pid}/environ`).includes(marker)) continue;
      process.kill(Number(pid), 'SIGKILL');
      killed++;
    } catch {
      // The process has ended, or belongs to another user.
    }
  }
  return killed;
}
