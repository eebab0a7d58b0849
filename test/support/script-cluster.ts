/** A cluster that a test runs through cluster.sh, as a user does. The script builds what is out of date. */
import { execFile } from 'node:child_process';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { createServer, type Server } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';

export const ROOT = fileURLToPath(new URL('../..', import.meta.url));

/** Raft and HTTP ports lie 100 and 200 above, so ten blocks fit. The last port of a block marks it as taken. */
const FIRST_PORT = 24_700;
const BLOCK = 10;

export interface Output {
  readonly stdout: string;
  readonly stderr: string;
  readonly code: number | null;
}

export class ScriptCluster {
  readonly directory = mkdtempSync(join(tmpdir(), 'flotilla-script-'));
  readonly port: number;
  readonly #claim: Server;

  private constructor(port: number, claim: Server) {
    this.port = port;
    this.#claim = claim;
  }

  /** Reserves ports; `command('start')` starts the brokers. */
  static async create(): Promise<ScriptCluster> {
    for (let port = FIRST_PORT; port < FIRST_PORT + 100; port += BLOCK) {
      const claim = createServer((socket) => socket.destroy()).unref();
      const isFree = await new Promise<boolean>((resolve) => {
        claim.once('error', () => resolve(false)).listen(port + BLOCK - 1, '127.0.0.1', () => resolve(true));
      });
      if (isFree) return new ScriptCluster(port, claim);
    }
    throw new Error(`All ports from ${FIRST_PORT} on are claimed by other tests`);
  }

  /** The addresses of the default three brokers. */
  get bootstrap(): string[] {
    return [0, 1, 2].map((index) => `127.0.0.1:${this.port + index}`);
  }

  get environment(): NodeJS.ProcessEnv {
    const inherited = Object.entries(process.env).filter(([name]) => !name.startsWith('FLOTILLA_'));
    return {
      ...Object.fromEntries(inherited),
      FLOTILLA_DIR: this.directory,
      FLOTILLA_PORT: `${this.port}`,
      FLOTILLA_NO_INSTALL: '1',
    };
  }

  async command(...args: readonly string[]): Promise<void> {
    await promisify(execFile)(join(ROOT, 'cluster.sh'), args, { env: this.environment });
  }

  /** Runs the built `flotilla` without `--bootstrap-server`. */
  flotilla(args: readonly string[], input = ''): Promise<Output> {
    return new Promise((resolve) => {
      const program = join(ROOT, 'dist/src/flotilla.cjs');
      const child = execFile(process.execPath, [program, ...args], { env: this.environment }, (_, stdout, stderr) =>
        resolve({ stdout, stderr, code: child.exitCode }),
      );
      child.stdin!.end(input);
    });
  }

  async close(): Promise<void> {
    if (existsSync(join(this.directory, 'cluster.json'))) await this.command('wipe');
    this.#claim.close();
    rmSync(this.directory, { recursive: true, force: true });
  }
}
