import { execFileSync } from 'node:child_process';
import { appendFileSync, existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import { expect } from 'vitest';
import { ROOT } from '../../support/build.ts';
import { type RunningScript, startScript } from './shell.ts';

export const PROPERTIES = '/etc/flotilla/broker.properties';
export const SOON = { timeout: 90_000, interval: 300 };

/** The environment of an operator's shell, with the stand-ins of `bin`. */
export function shellEnvironment(brokers: readonly string[]): NodeJS.ProcessEnv {
  return {
    ...Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith('FLOTILLA_'))),
    PATH: `${join(ROOT, 'test/verify/runbooks/bin')}${delimiter}${process.env.PATH}`,
    PACKAGE: ROOT,
    TEST_PID: `${process.pid}`,
    NODE_EXTRA_CA_CERTS: '',
    FLOTILLA_BOOTSTRAP_SERVER: brokers.join(),
  };
}

/** A machine of the manual. A folder stands in for its file system, and a loopback address for its host name. */
export class Machine {
  readonly id: number;
  readonly address: string;
  readonly root: string;
  readonly #subnet: string;
  readonly #environment: NodeJS.ProcessEnv;

  constructor(id: number, folder: string, subnet: string, brokers: readonly string[]) {
    this.id = id;
    this.address = `${subnet}.${id}`;
    this.root = join(folder, this.address);
    this.#subnet = subnet;
    this.#environment = { ...shellEnvironment(brokers), MACHINE: this.root };
    for (const path of ['etc/systemd/system', 'etc/logrotate.d']) mkdirSync(join(this.root, path), { recursive: true });
    writeFileSync(join(this.root, 'journal'), '');
  }

  /** All that differs between the manual's text and what runs: paths, hosts, the bucket and the user. */
  localize(text: string): string {
    return text
      .replace(/(?<![\w.])\/(etc|var)\//g, `${this.root}$&`)
      .replace(/\b(127\.0\.0\.1|0\.0\.0\.0|localhost|new-cluster)\b/g, this.address)
      .replace(/\b(?:(?:flotilla|kafka)-(\d)\.example\.org|10\.0\.0\.(\d))/g, `${this.#subnet}.$1$2`)
      .replaceAll('s3://', `file://${dirname(this.root)}/`)
      .replaceAll('$(npm root -g)/flotilla', ROOT)
      .replaceAll('./cluster.sh', 'flotilla local')
      .replace(/sudo -u flotilla |-g flotilla /g, '');
  }

  start(script: string): RunningScript {
    return startScript(this.localize(script), this.root, this.#environment);
  }

  run(script: string, exitCode = 0): Promise<string> {
    return this.start(script).ends(exitCode);
  }

  /** Adds or replaces properties. The manual shows those of machine 1, so its names become this machine's. */
  configure(lines: string): void {
    for (const name of lines.match(/^[\w.]+(?==)/gm) ?? []) this.unset(name);
    const own = lines.replace(/(machine-|kafka-|10\.0\.0\.|\/\/flotilla-)1\b/g, (_, name) => name + this.id);
    appendFileSync(this.localize(PROPERTIES), `${this.localize(own)}\n`);
  }

  unset(name: string): void {
    const lines = readFileSync(this.localize(PROPERTIES), 'utf8').split('\n');
    writeFileSync(this.localize(PROPERTIES), lines.filter((line) => !line.startsWith(`${name}=`)).join('\n'));
  }

  get journal(): string {
    return readFileSync(join(this.root, 'journal'), 'utf8');
  }

  async http(path: string, port = 9292): Promise<string> {
    return fetch(`http://${this.address}:${port}${path}`).then((response) => response.text(), String);
  }

  async ready(): Promise<void> {
    await expect.poll(() => this.http('/readyz/host'), SOON).toBe('ready\n');
  }

  /** Starts the service, expects it to end by itself, and resolves to what it logged. */
  async refusal(): Promise<string> {
    const { length } = this.journal;
    await this.run('systemctl start flotilla');
    await expect.poll(() => existsSync(join(this.root, 'pid')), SOON).toBe(false);
    return this.journal.slice(length);
  }

  powerOff(): void {
    execFileSync('systemctl', ['kill', '--signal=KILL', 'flotilla'], { env: this.#environment });
  }

  async loseDisks(): Promise<void> {
    this.powerOff();
    await this.run('rm -rf /var/lib/flotilla /var/lib/flotilla-wal');
  }
}
