/**
 * Pids are reused, so a process is identified by pid and start time, from /proc if available and otherwise ps. Windows
 * has neither. There, a process inherits a locked presence file, and is alive for as long as that stays locked.
 */
import { execFileSync } from 'node:child_process';
import { closeSync, existsSync, openSync, readFileSync, statSync } from 'node:fs';
import { tryLockFile } from '../node/disk/file-lock.ts';
import { ClusterError } from './cluster-error.ts';

export interface ProcessState {
  /** Different for any other process. Where it comes from ps, it depends on the time zone and the language. */
  readonly identity: string;
  readonly stopped: boolean;
  /** Unknown on Windows. */
  readonly rssBytes?: number;
}

const hasProc = existsSync('/proc/self/stat');
/** How long after a process's start its pid file is written. Times are rounded, and the console's comes late. */
const RECORDED_AFTER_MS = { min: -2_000, max: 600_000 };

/** Undefined if there is no such process, or only its zombie. */
export function inspectProcess(
  pid: number,
  pidFile: string,
  { platform = process.platform, open = openSync } = {},
): ProcessState | undefined {
  if (platform === 'win32')
    return isLocked(presenceFile(pidFile), open) ? { identity: `${pid}`, stopped: false } : undefined;
  return usesPs(platform) ? inspectPs(pid) : inspectProc(pid);
}

/** The process whose identity was `recorded` in `pidFile`. Undefined if it has ended. */
export function findProcess(
  recorded: string,
  pidFile: string,
  platform = process.platform,
): (ProcessState & { readonly pid: number }) | undefined {
  const pid = Number.parseInt(recorded, 10);
  const state = inspectProcess(pid, pidFile, { platform });
  if (state === undefined) return undefined;
  const isSame = state.identity === recorded || (usesPs(platform) && startedAsRecorded(pid, recorded, pidFile));
  return isSame ? { pid, ...state } : undefined;
}

/**
 * For an identity from another time zone or language, where only the seconds read the same. A process that reuses the
 * pid starts after the pid file was written. Other versions share these files, so their format stays.
 */
function startedAsRecorded(pid: number, recorded: string, pidFile: string): boolean {
  const withoutPid = (identity = ''): string => identity.slice(`${pid} `.length);
  const start = new Date(`${withoutPid(inspectPs(pid, { TZ: 'UTC0', LC_ALL: 'C' })?.identity)} UTC`);
  const afterMs = (statSync(pidFile, { throwIfNoEntry: false })?.mtimeMs ?? Number.NaN) - start.getTime();
  const numbers = withoutPid(recorded).match(/\d+/g)?.map(Number) ?? [];
  return (
    afterMs >= RECORDED_AFTER_MS.min && afterMs <= RECORDED_AFTER_MS.max && numbers.includes(start.getUTCSeconds())
  );
}

function usesPs(platform: NodeJS.Platform): boolean {
  return platform === 'darwin' || (platform !== 'win32' && !hasProc);
}

export function presenceFile(pidFile: string): string {
  return `${pidFile}.lock`;
}

/** The descriptor that a new process must inherit. Undefined where none is needed. */
export function openPresenceFile(pidFile: string): number | undefined {
  if (process.platform !== 'win32') return undefined;
  const lock = tryLockFile(presenceFile(pidFile));
  if (lock.kind === 'locked') return lock.fd;
  throw new ClusterError(`${presenceFile(pidFile)} is in use by another process; try again`);
}

function isLocked(path: string, open: typeof openSync): boolean {
  try {
    closeSync(open(path, 'r'));
    return false;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'EBUSY';
  }
}

function inspectProc(pid: number): ProcessState | undefined {
  let stat: string;
  let status: string;
  try {
    stat = readFileSync(`/proc/${pid}/stat`, 'utf8');
    status = readFileSync(`/proc/${pid}/status`, 'utf8');
  } catch {
    // No such process: the usual case.
    return undefined;
  }
  // The name in parentheses may contain any character.
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  const state = fields[0] ?? '';
  const threads = Number(fields[17]);
  const startTicks = fields[19] ?? '';
  // While a killed process has other threads left, its files are open and locked.
  if ((state === 'Z' && threads <= 1) || state === 'X') return undefined;
  const boot = readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim();
  return {
    identity: `${pid} ${startTicks} ${boot}`,
    stopped: state === 'T' || state === 't',
    rssBytes: Number(/^VmRSS:\s+(\d+) kB$/m.exec(status)?.[1] ?? 0) * 1024,
  };
}

function inspectPs(pid: number, variables: NodeJS.ProcessEnv = {}): ProcessState | undefined {
  let line: string;
  try {
    line = execFileSync('ps', ['-o', 'state=,rss=,lstart=', '-p', `${pid}`], {
      encoding: 'utf8',
      env: { ...process.env, ...variables },
      stdio: ['ignore', 'pipe', 'ignore'],
    }).trim();
  } catch {
    // ps fails when there is no such process.
    return undefined;
  }
  const match = /^(\S+)\s+(\d+)\s+(.+)$/.exec(line);
  if (match === null || match[1]?.startsWith('Z')) return undefined;
  return {
    identity: `${pid} ${match[3]}`,
    stopped: match[1]?.startsWith('T') === true,
    rssBytes: Number(match[2]) * 1024,
  };
}
