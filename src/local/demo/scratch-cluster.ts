/** A temporary cluster on free ports, driven through `flotilla local`, that leaves the user's cluster alone. */
import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { builtProgram } from '../../node/built-program.ts';
import { findFreePort } from '../free-port.ts';

const run = promisify(execFile);

export class ScratchCluster {
  readonly directory: string;
  readonly port: number;
  readonly nodes: number;
  #running: Promise<void> | undefined;
  #destroyed: Promise<void> | undefined;

  private constructor(directory: string, port: number, nodes: number) {
    this.directory = directory;
    this.port = port;
    this.nodes = nodes;
  }

  static async create(nodes: number): Promise<ScratchCluster> {
    const directory = await mkdtemp(join(tmpdir(), 'flotilla-demo-'));
    return new ScratchCluster(directory, await findFreePort(nodes), nodes);
  }

  get brokers(): string[] {
    return Array.from({ length: this.nodes }, (_, i) => `127.0.0.1:${this.port + i}`);
  }

  /** Runs a command of `flotilla local` on this cluster; rejects with its output if it fails. */
  async command(...args: string[]): Promise<void> {
    if (this.#destroyed !== undefined) throw new Error('It was interrupted');
    this.#running = this.#run(args);
    await this.#running;
  }

  destroy(): Promise<void> {
    this.#destroyed ??= this.#wipe();
    return this.#destroyed;
  }

  async #wipe(): Promise<void> {
    // A command that is still running could start a broker after the wipe.
    await Promise.allSettled([this.#running]);
    if (existsSync(join(this.directory, 'cluster.json'))) await this.#run(['wipe']);
    await rm(this.directory, { recursive: true, force: true });
  }

  async #run(args: readonly string[]): Promise<void> {
    const env = { ...process.env, FLOTILLA_DIR: this.directory, FLOTILLA_PORT: String(this.port) };
    try {
      await run(process.execPath, [builtProgram('flotilla.cjs'), 'local', ...args], { env });
    } catch (error) {
      const { stdout, stderr } = error as { stdout?: string; stderr?: string };
      throw new Error(`"${args.join(' ')}" failed: ${stderr || stdout || String(error)}`);
    }
  }
}
