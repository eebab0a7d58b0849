import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { onTestFailed, onTestFinished } from 'vitest';
import { until } from '../../support/until.ts';
import { freePorts } from '../free-ports.ts';
import { pairsOf } from '../running-program.ts';

type Settings = Readonly<Record<string, string>>;

/** Keeps the clouds' libraries from querying the machine's metadata service. */
const ISOLATED = {
  METADATA_SERVER_DETECTION: 'none',
  AZURE_TOKEN_CREDENTIALS: 'EnvironmentCredential',
  AWS_EC2_METADATA_DISABLED: 'true',
};

/** Brokers and commands of a package that npm installed under `prefix`. The brokers end with the test. */
export class InstalledCluster {
  log = '';
  readonly folder: string;
  readonly #command: string;
  readonly #brokers: { readonly child: ChildProcess; readonly ended: Promise<unknown[]> }[] = [];
  #bootstrap = '';

  constructor(prefix: string) {
    this.folder = mkdtempSync(join(prefix, 'cluster-'));
    this.#command = join(prefix, 'bin/flotilla');
    onTestFailed(() => console.error(this.log.slice(-4000)));
    onTestFinished(async () => void (await this.stop('SIGKILL')));
  }

  /** Resolves when each broker is ready or has exited. */
  async start(count: number, properties: Settings, variables: Settings = {}): Promise<this> {
    const ports = await freePorts(3 * count);
    const addresses = (kind: number): string[] =>
      ports.slice(kind * count, (kind + 1) * count).map((port) => `127.0.0.1:${port}`);
    const [kafka, raft, http] = [addresses(0), addresses(1), addresses(2)];
    this.#bootstrap = kafka.join();
    const env = { PATH: process.env.PATH, HOME: this.folder, ...ISOLATED, ...variables };
    const starts = kafka.map(async (listener, i) => {
      const file = join(this.folder, `${i}.properties`);
      const own = {
        'node.id': i + 1,
        listeners: `PLAINTEXT://${listener}`,
        'raft.listener': raft[i]!,
        'http.listener': http[i]!,
        'controller.quorum.voters': raft.map((address, at) => `${at + 1}@${address}`).join(),
        'log.dirs': join(this.folder, `${i}`),
      };
      writeFileSync(file, pairsOf({ ...own, ...properties }).join('\n'), { mode: 0o600 });
      const child = spawn(this.#command, ['broker', file], { env });
      for (const stream of [child.stdout, child.stderr]) {
        stream.on('data', (text) => {
          this.log += text;
        });
      }
      this.#brokers.push({ child, ended: once(child, 'close') });
      await until(
        () =>
          child.exitCode !== null ||
          fetch(`http://${http[i]}/readyz`).then(
            ({ ok }) => ok,
            () => false,
          ),
      );
    });
    await Promise.all(starts);
    return this;
  }

  /** Rejects unless the command exits with 0. */
  async flotilla(words: string, input = ''): Promise<string> {
    const args = [...words.split(' '), '--bootstrap-server', this.#bootstrap];
    const running = promisify(execFile)(this.#command, args, { maxBuffer: 2 ** 28 });
    running.child.stdin!.end(input);
    return (await running).stdout;
  }

  /** Returns the exit codes. */
  stop(signal: NodeJS.Signals): Promise<unknown[]> {
    for (const { child } of this.#brokers) child.kill(signal);
    return Promise.all(this.#brokers.map(async ({ ended }) => (await ended)[0]));
  }
}
