/** Where the brokers of a cluster on this machine listen and keep their files, however they are started. */
import { execFile } from 'node:child_process';
import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { builtFile, ROOT } from './build.ts';
import type { Endpoint } from './clients/raw-client.ts';

const HOST = '127.0.0.1';
const LISTENERS = ['kafka', 'raft', 'http'] as const;
type Listener = (typeof LISTENERS)[number];

export type Properties = Readonly<Record<string, string | number | boolean>>;

export interface LayoutOptions {
  /** The Kafka port of broker 1. */
  readonly port: number;
  /** The distance from the Kafka ports to the Raft ports, and from those to the HTTP ports. cluster.sh needs 100. */
  readonly spacing?: number;
  readonly nodes?: number;
  /** The default is a new temporary directory. */
  readonly directory?: string;
  /** The work tree whose commands are run. */
  readonly root?: string;
}

/** `KEY=VALUE` for each property. */
export function pairsOf(properties: Properties): string[] {
  return Object.entries(properties).map(([name, value]) => `${name}=${value}`);
}

export class ClusterLayout {
  readonly port: number;
  readonly directory: string;
  readonly root: string;
  readonly #spacing: number;
  readonly #nodes: number;

  constructor({ port, spacing = 100, nodes = 3, directory, root = ROOT }: LayoutOptions) {
    this.port = port;
    this.directory = directory ?? mkdtempSync(join(tmpdir(), 'flotilla-cluster-'));
    this.root = root;
    this.#spacing = spacing;
    this.#nodes = nodes;
  }

  get ids(): number[] {
    return Array.from({ length: this.#nodes }, (_, index) => index + 1);
  }

  get endpoints(): Endpoint[] {
    return this.ids.map((id) => ({ host: HOST, port: this.kafkaPort(id) }));
  }

  get bootstrap(): string[] {
    return this.ids.map((id) => this.address(id, 'kafka'));
  }

  kafkaPort(id: number): number {
    return this.port + id - 1;
  }

  portOf(id: number, listener: Listener): number {
    return this.kafkaPort(id) + LISTENERS.indexOf(listener) * this.#spacing;
  }

  address(id: number, listener: Listener): string {
    return `${HOST}:${this.portOf(id, listener)}`;
  }

  fileOf(id: number, name: string): string {
    return join(this.directory, `broker-${id}`, name);
  }

  dataDirectory(id: number): string {
    return this.fileOf(id, 'data');
  }

  /** Resolves to undefined if the broker is dead, paused or starting. */
  http(id: number, path: string): Promise<{ status: number; body: string } | undefined> {
    return fetch(`http://${this.address(id, 'http')}${path}`, { signal: AbortSignal.timeout(1_000) })
      .then(async (response) => ({ status: response.status, body: await response.text() }))
      .catch(() => undefined);
  }

  async isReady(id: number): Promise<boolean> {
    return (await this.http(id, '/readyz'))?.status === 200;
  }

  async metrics(id: number): Promise<string> {
    return (await fetch(`http://${this.address(id, 'http')}/metrics`)).text();
  }

  /** Runs the built `flotilla` against these brokers. Resolves to its output if it exits with 0. */
  async cli(...words: string[]): Promise<string> {
    const args = [builtFile('flotilla.cjs', this.root), ...words, '--bootstrap-server', this.bootstrap.join()];
    return (await promisify(execFile)(process.execPath, args)).stdout;
  }
}
