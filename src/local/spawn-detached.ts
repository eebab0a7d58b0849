import { type ChildProcess, spawn } from 'node:child_process';
import { closeSync, openSync, type RmOptions } from 'node:fs';
import { openPresenceFile } from './process-identity.ts';

/** For the files of a killed process, which Windows closes a moment later. */
export const REMOVAL: RmOptions = { recursive: true, force: true, maxRetries: 10 };

interface DetachedOptions {
  readonly pidFile: string;
  readonly logFile: string;
  readonly cwd: string;
  readonly env?: NodeJS.ProcessEnv;
  readonly hasChannel?: boolean;
}

/** Starts a Node program that outlives this one. */
export function spawnDetached(args: readonly string[], options: DetachedOptions): ChildProcess {
  const { pidFile, logFile, cwd, env, hasChannel } = options;
  const presence = openPresenceFile(pidFile);
  const log = openSync(logFile, 'a');
  try {
    return spawn(process.execPath, args, {
      cwd,
      env,
      detached: true,
      windowsHide: true,
      stdio: [presence ?? 'ignore', log, log, hasChannel ? 'ipc' : 'ignore'],
    });
  } finally {
    closeSync(log);
    if (presence !== undefined) closeSync(presence);
  }
}
