/** Flotilla with default settings, run through cluster.sh in a separate directory. It must have been built. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from '../../test/support/build.ts';
import type { Endpoint } from '../../test/support/clients/raw-client.ts';
import { ScriptCluster } from '../../test/support/script-cluster.ts';
import type { System, SystemKind } from './system.ts';

const PORTS_PER_SLOT = 10;

export interface FlotillaOptions {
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
  readonly #cluster: ScriptCluster;
  readonly #properties: readonly string[];

  constructor({ name, directory, port, properties, repository = ROOT }: FlotillaOptions, nodes: number) {
    this.name = name;
    this.dataDirectory = directory;
    this.#cluster = new ScriptCluster({ directory, port, nodes, root: repository, isBuilt: true });
    this.#properties = properties;
    this.endpoints = this.#cluster.endpoints;
  }

  pids(): ReadonlyMap<number, number> {
    const pids = new Map<number, number>();
    for (const id of this.#cluster.ids) {
      const pid = this.#cluster.lastPid(id);
      if (pid !== undefined) pids.set(id, pid);
    }
    return pids;
  }

  metrics(broker: number): Promise<string> {
    return this.#cluster.metrics(broker);
  }

  async start(more: readonly string[] = []): Promise<number> {
    const begin = performance.now();
    const { exists, root, ids } = this.#cluster;
    const properties = exists ? [] : [...this.#properties, ...more];
    const flags = existsSync(join(root, 'src', 'console')) ? ['--no-console'] : [];
    await this.#cluster.command('start', ...flags, '--nodes', `${ids.length}`, ...properties);
    return performance.now() - begin;
  }

  async revive(broker: number): Promise<void> {
    await this.#cluster.command('restart', `${broker}`);
  }

  async stop(): Promise<void> {
    await this.#cluster.command('stop');
  }

  async wipe(): Promise<void> {
    if (this.#cluster.exists) await this.#cluster.close();
  }
}
