/**
 * A lock on a file that the kernel holds for this process and takes back when that ends, however it ends. It belongs to the file, so it holds between containers that share a volume, and between the
 * machines of a network file system that passes locks on.
 */
import { spawnSync } from 'node:child_process';
import { closeSync, constants, ftruncateSync, openSync, readFileSync, writeSync } from 'node:fs';
import { hostname } from 'node:os';

/** BSD and macOS lock while they open. The flag is the same there, and Node has no name for it. */
const O_EXLOCK = 0x20;
const OWNER_ONLY = 0o600;

export type FileLockOutcome =
  | { readonly kind: 'locked'; readonly fd: number }
  /** `holder` is what the process that has it wrote of itself; empty if it could not. */
  | { readonly kind: 'held'; readonly holder: string }
  /** Nobody can lock this file, here or in this way. */
  | { readonly kind: 'unavailable'; readonly reason: string };

/** Locks the file at `path`, which is made if absent, until the descriptor is closed. */
export function tryLockFile(path: string, spawn = spawnSync): FileLockOutcome {
  const outcome = process.platform === 'linux' ? lockOpened(path, spawn) : openLocked(path);
  if (outcome.kind === 'locked') leaveName(outcome.fd);
  return outcome;
}

/** Linux: Node has no flock(2). The command of that name locks the descriptor that it inherits, and as both are the same open file, the lock stays when the command is gone. */
function lockOpened(path: string, spawn: typeof spawnSync): FileLockOutcome {
  const fd = openSync(path, constants.O_RDWR | constants.O_CREAT, OWNER_ONLY);
  const { status, signal, stderr, error } = spawn('flock', ['-n', '3'], {
    stdio: ['ignore', 'ignore', 'pipe', fd],
    encoding: 'utf8',
  });
  if (status === 0) return { kind: 'locked', fd };
  closeSync(fd);
  // A lock that another process has is no error, so nothing is said of it.
  if (status === 1 && stderr === '') return { kind: 'held', holder: holderIn(path) };
  if (signal !== null) throw new Error(`The command flock, which locks ${path}, was ended by ${signal}`);
  const isAbsent = (error as NodeJS.ErrnoException | undefined)?.code === 'ENOENT';
  // A lack of processes or memory passes, and another broker may hold the lock.
  if (isShortage(error)) throw new Error(`The command flock, which locks ${path}, did not start: ${error!.message}`);
  return {
    kind: 'unavailable',
    reason: isAbsent ? 'there is no command flock (package util-linux)' : (error?.message ?? stderr.trim()),
  };
}

function isShortage(error: NodeJS.ErrnoException | undefined): boolean {
  return ['EAGAIN', 'ENOMEM', 'EMFILE', 'ENFILE'].includes(error?.code ?? '');
}

function openLocked(path: string): FileLockOutcome {
  const flags = constants.O_RDWR | constants.O_CREAT;
  try {
    return { kind: 'locked', fd: openSync(path, flags | constants.O_NONBLOCK | O_EXLOCK, OWNER_ONLY) };
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    if (code === 'EAGAIN') return { kind: 'held', holder: holderIn(path) };
    if (code === 'ENOTSUP' || code === 'ENOLCK') return { kind: 'unavailable', reason: message };
    throw error;
  }
}

/** For whoever finds the file locked. Not worth a failure: the disk may be full. */
function leaveName(fd: number): void {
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
