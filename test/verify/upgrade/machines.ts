/** The machines of three brokers, an operator and an application. `bin` has their ssh and systemctl. */
import { execFile } from 'node:child_process';
import { copyFileSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, delimiter, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';

const PORT = Number(process.env.FLOTILLA_PORT ?? 28_400);
const PORTS = { kafka: PORT, raft: PORT + 1, http: PORT + 2, registry: PORT + 3 };

export const HOSTS = ['127.0.0.1', '127.0.0.2', '127.0.0.3'];
export const OPERATOR = 'operator';
export const APPLICATION = 'application';
const NAMES = [...HOSTS, OPERATOR, APPLICATION];

export const addressOf = (host: string, listener: keyof typeof PORTS): string => `${host}:${PORTS[listener]}`;
export const BOOTSTRAP = HOSTS.map((host) => addressOf(host, 'kafka'));

export class Machines {
  readonly directory = mkdtempSync(join(tmpdir(), 'flotilla-upgrade-'));
  readonly warehouse = join(this.directory, 'lake');

  constructor() {
    for (const name of NAMES) mkdirSync(join(this.directory, name));
    for (const [index, host] of HOSTS.entries()) {
      const properties = [
        `node.id=${index + 1}`,
        `listeners=PLAINTEXT://${addressOf(host, 'kafka')}`,
        `raft.listener=${addressOf(host, 'raft')}`,
        `http.listener=${addressOf(host, 'http')}`,
        `schema.registry.listener=${addressOf(host, 'registry')}`,
        `controller.quorum.voters=${HOSTS.map((each, at) => `${at + 1}@${addressOf(each, 'raft')}`)}`,
        `log.dirs=${join(this.directory, host, 'data')}`,
        `iceberg.warehouse=${this.warehouse}`,
        `remote.storage.url=${pathToFileURL(join(this.directory, 'bucket'))}`,
        'remote.log.manager.task.interval.ms=2000',
        'log.retention.check.interval.ms=2000',
      ];
      writeFileSync(join(this.directory, host, 'broker.properties'), properties.join('\n'));
    }
  }

  copyToAll(file: string): void {
    for (const name of NAMES) copyFileSync(file, join(this.directory, name, basename(file)));
  }

  read(machine: string, file: string): string {
    return readFileSync(join(this.directory, machine, file), 'utf8');
  }

  async run(machine: string, command: string): Promise<string> {
    const bin = join(import.meta.dirname, 'bin');
    const env = {
      ...process.env,
      MACHINES: this.directory,
      PATH: `${bin}${delimiter}${process.env.PATH}`,
      FLOTILLA_BOOTSTRAP_SERVER: BOOTSTRAP.join(),
      FLOTILLA_DIR: join(this.directory, 'no-local-cluster'),
      FLOTILLA_PORT: `${PORT}`,
      npm_config_audit: 'false',
      npm_config_prefer_offline: 'true',
    };
    return (await promisify(execFile)(join(bin, 'ssh'), [machine, command], { env, maxBuffer: 2 ** 28 })).stdout;
  }

  async runOnBrokers(command: string): Promise<void> {
    await Promise.all(HOSTS.map((host) => this.run(host, command)));
  }

  async close(): Promise<void> {
    await Promise.allSettled(HOSTS.map((host) => this.run(host, 'systemctl stop flotilla')));
    rmSync(this.directory, { recursive: true, force: true });
  }
}
