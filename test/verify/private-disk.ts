/** A small tmpfs in a private mount namespace. Needs no root. */
import { type ChildProcess, execFileSync, spawn } from 'node:child_process';

export class PrivateDisk {
  readonly #folder: string;
  readonly #holder: ChildProcess;

  static async mount(folder: string, sizeBytes: number): Promise<PrivateDisk> {
    const disk = new PrivateDisk(folder, sizeBytes);
    await new Promise<void>((resolve, reject) => {
      disk.#holder.stdout!.once('data', () => resolve());
      disk.#holder.once('exit', () => reject(new Error('A disk in memory could not be made')));
    });
    return disk;
  }

  private constructor(folder: string, sizeBytes: number) {
    this.#folder = folder;
    const script = `mount -t tmpfs -o size=${sizeBytes} tmpfs "$0" && echo ready && exec sleep infinity`;
    this.#holder = spawn('unshare', ['--user', '--map-root-user', '--mount', 'sh', '-c', script, folder], {
      stdio: ['ignore', 'pipe', 'inherit'],
    });
  }

  /** Wraps a command so that it sees the disk. */
  inside(...command: readonly string[]): [program: string, args: string[]] {
    return ['nsenter', ['--target', `${this.#holder.pid}`, '--user', '--mount', '--preserve-credentials', ...command]];
  }

  /** A shell script in which `$0` is the folder. */
  run(script: string): void {
    execFileSync(...this.inside('sh', '-c', script, this.#folder));
  }

  async close(): Promise<void> {
    const ended = new Promise((resolve) => this.#holder.once('exit', resolve));
    this.#holder.kill('SIGKILL');
    await ended;
  }
}
