/** Finds the process that listens on a local port, from /proc if available and otherwise from lsof. */
import { execFileSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync, readlinkSync } from 'node:fs';

/** The state of a listening socket in /proc/net/tcp. */
const LISTEN = '0A';

/** The pid and command line as text. Undefined if unknown, as for another user's process. */
export function portHolder(port: number): string | undefined {
  const pid = existsSync('/proc/net/tcp') ? pidInProc(port) : pidInLsof(port);
  if (pid === undefined) return undefined;
  const command = commandOf(pid);
  return `process ${pid}${command === '' ? '' : ` (${command})`}`;
}

function pidInProc(port: number): string | undefined {
  const suffix = `:${port.toString(16).toUpperCase().padStart(4, '0')}`;
  const sockets = new Set<string>();
  for (const table of ['/proc/net/tcp', '/proc/net/tcp6']) {
    for (const line of (existsSync(table) ? readFileSync(table, 'utf8') : '').split('\n').slice(1)) {
      const [, local, , state, , , , , , inode] = line.trim().split(/\s+/);
      if (local?.endsWith(suffix) && state === LISTEN) sockets.add(`socket:[${inode}]`);
    }
  }
  if (sockets.size === 0) return undefined;
  return readdirSync('/proc').find((name) => /^\d+$/.test(name) && openFilesOf(name).some((file) => sockets.has(file)));
}

function openFilesOf(pid: string): string[] {
  const directory = `/proc/${pid}/fd`;
  try {
    return readdirSync(directory).map((fd) => linkIn(`${directory}/${fd}`));
  } catch {
    // The process has exited, or belongs to another user.
    return [];
  }
}

/** Empty if the file was closed meanwhile. */
function linkIn(path: string): string {
  try {
    return readlinkSync(path);
  } catch {
    return '';
  }
}

function pidInLsof(port: number): string | undefined {
  return outputOf('lsof', ['-nP', '-t', `-iTCP:${port}`, '-sTCP:LISTEN']).split('\n')[0] || undefined;
}

function commandOf(pid: string): string {
  if (existsSync(`/proc/${pid}/cmdline`)) {
    return readFileSync(`/proc/${pid}/cmdline`, 'utf8').replaceAll('\0', ' ').trim();
  }
  return outputOf('ps', ['-o', 'command=', '-p', pid]);
}

/** Empty if the command fails or is not installed. */
function outputOf(command: string, args: readonly string[]): string {
  try {
    return execFileSync(command, args, { encoding: 'utf8', stdio: ['ignore', 'pipe', 'ignore'] }).trim();
  } catch {
    return '';
  }
}
