/**
 * Puts this process and its children into one cgroup.
 *
 * Linux divides the CPU between sessions first (autogroup). Detached brokers each have a session, while another
 * system's brokers may share one with the load generator. One cgroup gives both systems the same share.
 */
import { existsSync, mkdirSync, readFileSync, rmdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

/** cgroup v1. In v2 a login session is already a group, and autogroup has no effect. */
const CPU_CONTROLLER = '/sys/fs/cgroup/cpu';
/** The share that three brokers and a client would get as separate sessions. */
const SHARES = 4 * 1024;

export class CpuGroup {
  /** Recorded with the results. */
  readonly description: string;
  readonly #directory: string | undefined;

  private constructor(description: string, directory: string | undefined) {
    this.description = description;
    this.#directory = directory;
  }

  static enter(): CpuGroup {
    if (existsSync(join(CPU_CONTROLLER, 'cgroup.procs'))) {
      const directory = join(CPU_CONTROLLER, `flotilla-bench-${process.pid}`);
      try {
        mkdirSync(directory);
        writeFileSync(join(directory, 'cpu.shares'), `${SHARES}`);
        writeFileSync(join(directory, 'cgroup.procs'), `${process.pid}`);
        return new CpuGroup('one control group for all brokers and clients', directory);
      } catch {
        // This needs root.
      }
    }
    return new CpuGroup(
      autogroupIsOn()
        ? 'autogroup: sessions share the CPU, so systems whose brokers are sessions of their own may get more of a busy machine'
        : 'no groups: all threads share the CPU alike',
      undefined,
    );
  }

  leave(): void {
    if (this.#directory === undefined) return;
    try {
      writeFileSync(join(CPU_CONTROLLER, 'cgroup.procs'), `${process.pid}`);
      rmdirSync(this.#directory);
    } catch {
      // A child is still exiting. The empty group that remains is harmless.
    }
  }
}

function autogroupIsOn(): boolean {
  try {
    return readFileSync('/proc/sys/kernel/sched_autogroup_enabled', 'utf8').trim() === '1';
  } catch {
    // The kernel has no autogroup.
    return false;
  }
}
