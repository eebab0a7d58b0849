import { execFile } from 'node:child_process';
import { mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { onTestFailed, onTestFinished } from 'vitest';
import { ProcessCluster } from '../../support/process-cluster.ts';
import { until } from '../../support/until.ts';

type Settings = Readonly<Record<string, string>>;

/** Keeps the clouds' libraries from querying the machine's metadata service. */
const ISOLATED = {
  METADATA_SERVER_DETECTION: 'none',
  AZURE_TOKEN_CREDENTIALS: 'EnvironmentCredential',
  AWS_EC2_METADATA_DISABLED: 'true',
};

/** Brokers and commands of a package that npm installed under `prefix`. The brokers end with the test. */
export class InstalledCluster {
  readonly folder: string;
  readonly #command: string;
  #brokers!: ProcessCluster;

  constructor(prefix: string) {
    this.folder = mkdtempSync(join(prefix, 'cluster-'));
    this.#command = join(prefix, 'bin/flotilla');
  }

  get log(): string {
    return this.#brokers.output;
  }

  /** Resolves when each broker is ready or has exited. */
  async start(nodes: number, properties: Settings, variables: Settings = {}): Promise<this> {
    const env = { PATH: process.env.PATH, HOME: this.folder, ...ISOLATED, ...variables };
    const program = { command: [this.#command, 'broker'], env };
    const brokers = await ProcessCluster.create({ directory: this.folder, nodes, program });
    this.#brokers = brokers;
    onTestFailed(() => console.error(brokers.lastOutput));
    onTestFinished(() => brokers.close());
    for (const id of brokers.ids) brokers.spawn(id, properties);
    for (const id of brokers.ids) await until(() => brokers.broker(id).exitCode !== undefined || brokers.isReady(id));
    return this;
  }

  /** Rejects unless the command exits with 0. */
  async flotilla(words: string, input = ''): Promise<string> {
    const args = [...words.split(' '), '--bootstrap-server', this.#brokers.bootstrap.join()];
    const running = promisify(execFile)(this.#command, args, { maxBuffer: 2 ** 28 });
    running.child.stdin!.end(input);
    return (await running).stdout;
  }

  /** Returns the exit codes. */
  stop(signal: NodeJS.Signals): Promise<unknown[]> {
    return this.#brokers.endAll(signal);
  }
}
