/**
 * Another system to compare with, driven by a script such as comparison/kafka.sh:
 *
 *     SCRIPT install | start [KEY=VALUE ...] | restart N | stop | wipe | produce ARGS | consume ARGS | run CLASS ARGS
 *
 * Its environment has KAFKA_PEER_NODES, KAFKA_PEER_PORT (broker N listens on that port + N) and KAFKA_PEER_HOME. The
 * home has the data directories node1, node2, …, each with a `pid` file, and the installed software.
 */
import { execFile, spawn } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { promisify } from 'node:util';
import type { Endpoint } from '../../test/support/clients/raw-client.ts';
import type { System, SystemKind } from './system.ts';

export const KAFKA_SCRIPT = join(import.meta.dirname, 'comparison/kafka.sh');

const run = promisify(execFile);
const PORTS_PER_SLOT = 10;
const OUTPUT_BYTES_MAX = 16 * 1024 * 1024;
/** The slowest call is the start of many brokers. */
const SCRIPT_TIMEOUT_MS = 150_000;

export class PeerKind implements SystemKind {
  readonly name: string;
  readonly managed = true;
  readonly #options: PeerOptions;

  constructor(options: PeerOptions) {
    this.name = options.name;
    this.#options = options;
  }

  create({ nodes, slot }: { readonly nodes: number; readonly slot: number }): System {
    return new PeerSystem(this.#options, nodes, slot);
  }
}

export interface PeerOptions {
  readonly name: string;
  readonly script: string;
  readonly directory: string;
  readonly port: number;
  /** KEY=VALUE of this variant. */
  readonly properties: readonly string[];
}

/** Where the script keeps what it installed. */
export function peerHome(): string {
  return process.env.KAFKA_PEER_HOME ?? join(homedir(), '.cache/flotilla-bench/kafka');
}

/** Runs the script's tools; resolves with their output. */
export async function runPeerTool(script: string, args: readonly string[]): Promise<string> {
  const { stdout } = await run(script, [...args], {
    env: { ...process.env, KAFKA_PEER_HOME: peerHome() },
    maxBuffer: OUTPUT_BYTES_MAX,
    // A download takes as long as the network needs.
    timeout: args[0] === 'install' ? 0 : SCRIPT_TIMEOUT_MS,
    killSignal: 'SIGKILL',
  });
  return stdout;
}

/**
 * Runs a tool until `onLine` returns true, then kills it. The script must `exec` the tool. Rejects if the tool exits
 * first or times out.
 */
export function watchPeerTool(
  script: string,
  args: readonly string[],
  { onLine, timeoutMs }: { readonly onLine: (line: string) => boolean; readonly timeoutMs: number },
): Promise<void> {
  return new Promise((resolve, reject) => {
    const child = spawn(script, args, {
      env: { ...process.env, KAFKA_PEER_HOME: peerHome() },
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    let isDone = false;
    let lastLine = '';
    const timer = setTimeout(() => child.kill('SIGKILL'), timeoutMs);
    const lines = createInterface({ input: child.stdout });
    lines.on('line', (line) => {
      lastLine = line;
      if (isDone || !onLine(line)) return;
      isDone = true;
      child.kill('SIGKILL');
    });
    child.stderr.on('data', (data: Buffer) => {
      lastLine = data.toString().trim();
    });
    child.on('error', reject);
    // Wait for the exit, because only then is its CPU time visible.
    child.on('close', (code, signal) => {
      clearTimeout(timer);
      if (isDone) resolve();
      else reject(new Error(`${script} ${args[0]} ended (${signal ?? code}) before it was done: ${lastLine}`));
    });
  });
}

class PeerSystem implements System {
  readonly name: string;
  readonly managed = true;
  readonly dataDirectory: string;
  readonly endpoints: readonly Endpoint[];
  readonly #options: PeerOptions;
  readonly #nodes: number;
  readonly #port: number;

  constructor(options: PeerOptions, nodes: number, slot: number) {
    this.name = options.name;
    this.#options = options;
    this.#nodes = nodes;
    this.#port = options.port + slot * PORTS_PER_SLOT;
    this.dataDirectory = join(options.directory, `${options.name}-${slot}`);
    this.endpoints = Array.from({ length: nodes }, (_, i) => ({ host: '127.0.0.1', port: this.#port + i + 1 }));
  }

  pids(): ReadonlyMap<number, number> {
    const pids = new Map<number, number>();
    for (let id = 1; id <= this.#nodes; id++) {
      const file = join(this.dataDirectory, `node${id}`, 'pid');
      if (existsSync(file)) pids.set(id, Number(readFileSync(file, 'utf8')));
    }
    return pids;
  }

  async metrics(): Promise<undefined> {
    return undefined;
  }

  async start(): Promise<number> {
    this.#prepareHome();
    const begin = performance.now();
    await this.#script('start', ...this.#options.properties);
    return performance.now() - begin;
  }

  async revive(broker: number): Promise<void> {
    await this.#script('restart', `${broker}`);
  }

  async stop(): Promise<void> {
    await this.#script('stop');
  }

  async wipe(): Promise<void> {
    if (!existsSync(this.dataDirectory)) return;
    // The data is discarded, so a graceful stop is unnecessary.
    for (const pid of this.pids().values()) {
      try {
        process.kill(pid, 'SIGKILL');
      } catch {
        // It has already exited.
      }
    }
    await this.#script('wipe');
    rmSync(this.dataDirectory, { recursive: true, force: true });
  }

  /** Creates a home with separate data and links to the installed software. */
  #prepareHome(): void {
    mkdirSync(this.dataDirectory, { recursive: true });
    for (const entry of readdirSync(peerHome())) {
      const link = join(this.dataDirectory, entry);
      if (!/^node\d+$/.test(entry) && !existsSync(link)) symlinkSync(join(peerHome(), entry), link);
    }
  }

  async #script(...args: string[]): Promise<void> {
    const env = {
      ...process.env,
      KAFKA_PEER_HOME: this.dataDirectory,
      KAFKA_PEER_NODES: `${this.#nodes}`,
      KAFKA_PEER_PORT: `${this.#port}`,
    };
    try {
      await run(this.#options.script, args, { env, timeout: SCRIPT_TIMEOUT_MS, killSignal: 'SIGKILL' });
    } catch (error) {
      const { stderr } = error as { stderr?: string };
      throw new Error(`${this.#options.script} ${args.join(' ')} failed: ${stderr || String(error)}`);
    }
  }
}
