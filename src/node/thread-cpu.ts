/** How much CPU time a worker thread has had. Node has a method for this only from version 22.19. */
import { readFileSync, readlinkSync } from 'node:fs';

const MS_PER_TICK = 10;

/** The calling thread's folder in /proc, on systems that have one. */
export function ownThreadPath(): string | undefined {
  try {
    return `/proc/${readlinkSync('/proc/thread-self')}`;
  } catch {
    return undefined;
  }
}

/** Without a path, this is the time of the whole process. It is NaN if the thread has ended. */
export function threadCpuMs(path: string | undefined): number {
  if (path === undefined) {
    const { user, system } = process.cpuUsage();
    return (user + system) / 1000;
  }
  try {
    const stat = readFileSync(`${path}/stat`, 'utf8');
    // The thread's name, in brackets, may contain spaces.
    const [user, system] = stat
      .slice(stat.lastIndexOf(')') + 2)
      .split(' ')
      .slice(11);
    return (Number(user) + Number(system)) * MS_PER_TICK;
  } catch {
    return Number.NaN;
  }
}
