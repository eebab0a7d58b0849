/**
 * A kernel file lock, released however the process ends. It works across containers that share a volume, and across
 * machines on a network file system that supports locks.
 */
import { spawnSync } from 'node:child_process';
import { closeSync, constants, ftruncateSync, openSync, readFileSync, writeSync } from 'node:fs';
import { hostname } from 'node:os';

/** BSD and macOS can lock on open. Node has no constant for the flag. */
const O_EXLOCK = 0x20;
/** Windows can open a file without sharing it. This is libuv's flag for that. */
const UV_FS_O_EXLOCK = 0x1000_0000;
const OWNER_ONLY = 0o600;

export type FileLockOutcome =
  | { readonly kind: 'locked'; readonly fd: number }
  /** `holder` is the description that the locking process wrote; it may be empty. */
  | { readonly kind: 'held'; readonly holder: string }
  /** Locking is not supported here. */
  | { readonly kind: 'unavailable'; readonly reason: string };

/** Creates the file if needed, and locks it until the descriptor is closed. */
export function tryLockFile(
  path: string,
  { platform = process.platform, spawn = spawnSync, open = openSync } = {},
): FileLockOutcome {
  const outcome = platform === 'linux' ? lockOpened(path, spawn) : openLocked(path, platform, open);
  if (outcome.kind === 'locked') recordHolder(outcome.fd);
  return outcome;
}

/**
 * Node has no flock(2), so on Linux the flock command locks an inherited descriptor. The lock belongs to the open file,
 * and so outlives the command.
 */
function lockOpened(path: string, spawn: typeof spawnSync): FileLockOutcome {
  const fd = openSync(path, constants.O_RDWR | constants.O_CREAT, OWNER_ONLY);
  const { status, signal, stderr, error } = spawn('flock', ['-n', '3'], {
    stdio: ['ignore', 'ignore', 'pipe', fd],
    encoding: 'utf8',
  });
  if (status === 0) return { kind: 'locked', fd };
  closeSync(fd);
  // flock exits silently with status 1 if another process holds the lock.
  if (status === 1 && stderr === '') return { kind: 'held', holder: holderIn(path) };
  if (signal !== null) throw new Error(`The flock command for ${path} was killed by ${signal}`);
  const isAbsent = (error as NodeJS.ErrnoException | undefined)?.code === 'ENOENT';
  // A resource shortage is temporary, and another broker may hold the lock.
  if (isShortage(error)) throw new Error(`The flock command for ${path} did not start: ${error!.message}`);
  return {
    kind: 'unavailable',
    reason: isAbsent ? 'the flock command is not installed (package util-linux)' : (error?.message ?? stderr.trim()),
  };
}

function isShortage(error: NodeJS.ErrnoException | undefined): boolean {
  return ['EAGAIN', 'ENOMEM', 'EMFILE', 'ENFILE'].includes(error?.code ?? '');
}

function openLocked(path: string, platform: NodeJS.Platform, open: typeof openSync): FileLockOutcome {
  const locking = platform === 'win32' ? UV_FS_O_EXLOCK : constants.O_NONBLOCK | O_EXLOCK;
  try {
    return { kind: 'locked', fd: open(path, constants.O_RDWR | constants.O_CREAT | locking, OWNER_ONLY) };
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    if (code === 'EAGAIN' || code === 'EBUSY') return { kind: 'held', holder: holderIn(path) };
    if (code === 'ENOTSUP' || code === 'ENOLCK') return { kind: 'unavailable', reason: message };
    throw error;
  }
}

/** Records the holder for error messages. Best effort, since the disk may be full. */
function recordHolder(fd: number): void {
  try {
    ftruncateSync(fd);
    writeSync(fd, `process ${process.pid} on ${hostname()}`, 0);
  } catch {}
}

function holderIn(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return '';
  }
}
