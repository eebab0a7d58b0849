/** Flotilla with default settings, run through cluster.sh in a separate directory. */
import { execFile } from 'node:child_process';
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import type { Endpoint } from '../../test/support/clients/raw-client.ts';
import type { System, SystemKind } from './system.ts';

const run = promisify(execFile);
const REPOSITORY = fileURLToPath(new URL('../..', import.meta.url));
const HTTP_PORT_OFFSET = 200;
const PORTS_PER_SLOT = 10;
const SCRIPT_TIMEOUT_MS = 150_000;

/** Builds in advance, so that no timed start includes a build. */
export async function buildFlotilla(repository = REPOSITORY): Promise<void> {
  await run(join(repository, 'cluster.sh'), ['help']);
}

interface FlotillaOptions {
  readonly name: string;
  readonly directory: string;
  readonly port: number;
  readonly properties: readonly string[];
  /** The work tree of another version; default: this one. */
  readonly repository?: string;
}

export class FlotillaKind implements SystemKind {
  readonly name: string;
  readonly managed = true;
  readonly #options: FlotillaOptions;

  constructor(options: FlotillaOptions) {
    this.name = options.name;
    this.#options = options;
  }

  create({ nodes, slot }: { readonly nodes: number; readonly slot: number }): System {
    const directory = join(this.#options.directory, `${this.name}-${slot}`);
    return new FlotillaSystem({ ...this.#options, directory, port: this.#options.port + slot * PORTS_PER_SLOT }, nodes);
  }
}

class FlotillaSystem implements System {
  readonly name: string;
  readonly managed = true;
  readonly dataDirectory: string;
  readonly endpoints: readonly Endpoint[];
  readonly #port: number;
  readonly #nodes: number;
  readonly #properties: readonly string[];
  readonly #repository: string;

  constructor({ name, directory, port, properties, repository = REPOSITORY }: FlotillaOptions, nodes: number) {
    this.#repository = repository;
    this.name = name;
    this.dataDirectory = directory;
    this.#port = port;
    this.#nodes = nodes;
    this.#properties = properties;
    this.endpoints = Array.from({ length: nodes }, (_, i) => ({ host: '127.0.0.1', port: port + i }));
  }

  pids(): ReadonlyMap<number, number> {
    const pids = new Map<number, number>();
    for (let id = 1; id <= this.#nodes; id++) {
      const file = join(this.dataDirectory, `broker-${id}`, 'broker.pid');
      if (existsSync(file)) pids.set(id, Number(readFileSync(file, 'utf8').split(' ')[0]));
    }
    return pids;
  }

  async metrics(broker: number): Promise<string> {
    const response = await fetch(`http://127.0.0.1:${this.#port + broker - 1 + HTTP_PORT_OFFSET}/metrics`);
    return response.text();
  }

  async start(more: readonly string[] = []): Promise<number> {
    const begin = performance.now();
    const properties = existsSync(join(this.dataDirectory, 'cluster.json')) ? [] : [...this.#properties, ...more];
    const flags = existsSync(join(this.#repository, 'src', 'console')) ? ['--no-console'] : [];
    await this.#cluster('start', ...flags, '--nodes', `${this.#nodes}`, ...properties);
    return performance.now() - begin;
  }

  async revive(broker: number): Promise<void> {
    await this.#cluster('restart', `${broker}`);
  }

  async stop(): Promise<void> {
    await this.#cluster('stop');
  }

  async wipe(): Promise<void> {
    if (!existsSync(join(this.dataDirectory, 'cluster.json'))) return;
    await this.#cluster('wipe');
    rmSync(this.dataDirectory, { recursive: true, force: true });
  }

  async #cluster(...args: string[]): Promise<void> {
    const env = { ...process.env, FLOTILLA_DIR: this.dataDirectory, FLOTILLA_PORT: `${this.#port}` };
    try {
      await run(process.execPath, [join(this.#repository, 'dist', 'scripts', 'cluster.js'), ...args], {
        env,
        timeout: SCRIPT_TIMEOUT_MS,
        killSignal: 'SIGKILL',
      });
    } catch (error) {
      const { stderr } = error as { stderr?: string };
      throw new Error(`cluster.sh ${args.join(' ')} failed: ${stderr || String(error)}`);
    }
  }
}
