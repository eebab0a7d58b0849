/** A cluster that runs through cluster.sh, as a user's does. The script builds what is out of date. */
import { execFile } from 'node:child_process';
import { existsSync, readFileSync, rmSync } from 'node:fs';
import type { Server } from 'node:net';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { builtFile } from './build.ts';
import { claimPort } from './claim-ports.ts';
import { ClusterLayout, type LayoutOptions } from './cluster-layout.ts';

/** Raft and HTTP ports lie 100 and 200 above, so ten blocks fit. The last port of a block marks it as taken. */
const FIRST_PORT = 24_700;
const BLOCK = 10;
const LIMITS = { timeout: 180_000, killSignal: 'SIGKILL', maxBuffer: 2 ** 24 } as const;

export interface Output {
  readonly stdout: string;
  readonly stderr: string;
  readonly code: number | null;
}

export interface ScriptClusterOptions extends LayoutOptions {
  /** Environment variables for the commands, and so for the brokers. */
  readonly variables?: NodeJS.ProcessEnv;
  /** Runs the script's program without its check of the build, so `build()` must come first. */
  readonly isBuilt?: boolean;
}

export class ScriptCluster extends ClusterLayout {
  readonly #options: ScriptClusterOptions;
  #claim: Server | undefined;

  constructor(options: ScriptClusterOptions) {
    super(options);
    this.#options = options;
  }

  /** Reserves ports; `command('start')` starts the brokers. */
  static async create(): Promise<ScriptCluster> {
    for (let port = FIRST_PORT; port < FIRST_PORT + 100; port += BLOCK) {
      const claim = await claimPort(port + BLOCK - 1);
      if (claim === undefined) continue;
      const cluster = new ScriptCluster({ port });
      cluster.#claim = claim;
      return cluster;
    }
    throw new Error(`All ports from ${FIRST_PORT} on are claimed by other tests`);
  }

  get environment(): NodeJS.ProcessEnv {
    const inherited = Object.entries(process.env).filter(([name]) => !/^FLOTILLA_(?!PROFILE$|NO_TUNING$)/.test(name));
    return {
      ...Object.fromEntries(inherited),
      FLOTILLA_DIR: this.directory,
      FLOTILLA_PORT: `${this.port}`,
      FLOTILLA_NO_INSTALL: '1',
      ...this.#options.variables,
    };
  }

  get exists(): boolean {
    return existsSync(join(this.directory, 'cluster.json'));
  }

  logFile(id: number): string {
    return this.fileOf(id, 'broker.log');
  }

  /** The process of the broker's last start, which may have died since. */
  lastPid(id: number): number | undefined {
    try {
      return Number.parseInt(readFileSync(this.fileOf(id, 'broker.pid'), 'utf8'), 10);
    } catch {
      // It was never started, or has been stopped.
      return undefined;
    }
  }

  /** Resolves to the script's output. A failure has the fields of {@link Output}. */
  command(...words: readonly string[]): Promise<string> {
    return this.commandThrough([], ...words);
  }

  /** `wrapper` is a command that runs the rest of its arguments, for example in a cgroup. */
  async commandThrough(wrapper: readonly string[], ...words: readonly string[]): Promise<string> {
    const script = this.#options.isBuilt
      ? [process.execPath, join(this.root, 'dist/scripts/cluster.js')]
      : [join(this.root, 'cluster.sh')];
    const [file, ...args] = [...wrapper, ...script, ...words];
    const { stdout } = await promisify(execFile)(file!, args, { ...LIMITS, env: this.environment }).catch((error) => {
      error.message = `cluster.sh ${words.join(' ')} failed: ${error.stderr || error.stdout || error.message}`;
      throw error;
    });
    return stdout;
  }

  /** Runs the built `flotilla` without `--bootstrap-server`. */
  flotilla(args: readonly string[], input = ''): Promise<Output> {
    return new Promise((resolve) => {
      const program = builtFile('flotilla.cjs', this.root);
      const child = execFile(
        process.execPath,
        [program, ...args],
        { env: this.environment, maxBuffer: 2 ** 28 },
        (_, stdout, stderr) => resolve({ stdout, stderr, code: child.exitCode }),
      );
      child.stdin!.end(input);
    });
  }

  async close(): Promise<void> {
    if (this.exists) await this.command('wipe');
    this.#claim?.close();
    rmSync(this.directory, { recursive: true, force: true });
  }
}
