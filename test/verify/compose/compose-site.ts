/**
 * Runs the services of a compose file without a container engine. Each gets Linux namespaces for its network, name and
 * mounts, and the folders, user and command of deploy/Containerfile. It needs root.
 */
import { type ChildProcess, execFile, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { promisify } from 'node:util';
import { ROOT } from '../../support/build.ts';

export interface Service {
  readonly hostname?: string;
  readonly container_name?: string;
  readonly entrypoint?: readonly string[] | null;
  readonly command?: readonly string[] | null;
  readonly environment?: Readonly<Record<string, string>>;
  readonly ports?: readonly { readonly target: number; readonly published?: string }[];
  readonly volumes?: readonly { readonly type: string; readonly source: string; readonly target: string }[];
  readonly healthcheck?: { readonly test: readonly string[] };
}

const IMAGE = readFileSync(join(ROOT, 'deploy/Containerfile'), 'utf8');
const instruction = (name: string): string[] => JSON.parse(new RegExp(`^${name} (.*)$`, 'm').exec(IMAGE)![1]!);
const USER = '1000';
const FORWARD = `for (const [port, host, target] of JSON.parse(process.argv[1])) net.createServer((near) => {
  const far = net.connect(target, host);
  stream.pipeline(near, far, near, () => {});
}).listen(port);`;

/** Fails for a file that Compose rejects. */
export function servicesOf(file: string): Record<string, Service> {
  const json = execFileSync('docker-compose', ['-f', file, 'config', '--format', 'json'], { stdio: 'pipe' });
  return JSON.parse(`${json}`).services;
}

export class ComposeSite {
  /** By service. */
  readonly output = new Map<string, string>();
  readonly #services: Readonly<Record<string, Service>>;
  readonly #folder = mkdtempSync('/var/tmp/flotilla-compose-');
  readonly #running = new Map<string, ChildProcess>();

  constructor(services: Readonly<Record<string, Service>>) {
    this.#services = services;
    const host = this.#namespace('host');
    run(`ip netns add ${host}; ip -n ${host} link set lo up; ip -n ${host} link add bridge0 up type bridge`);
    run(`ip -n ${host} address add 10.92.0.1/24 dev bridge0`);
    for (const [index, name] of Object.keys(services).entries()) {
      const own = this.#namespace(name);
      run(`ip netns add ${own}; ip -n ${own} link set lo up`);
      run(`ip -n ${host} link add veth${index} up master bridge0 type veth peer name eth0 netns ${own}`);
      run(`ip -n ${own} address add ${this.#address(name)}/24 dev eth0; ip -n ${own} link set eth0 up`);
    }
    for (const name of ['host', ...Object.keys(services)]) this.#makeFolders(name);
    const forwards = Object.entries(services).flatMap(([name, { ports = [] }]) =>
      ports.flatMap(({ published, target }) => (published ? [[Number(published), this.#address(name), target]] : [])),
    );
    this.#spawn('host', ['node', '-e', FORWARD, JSON.stringify(forwards)]);
  }

  start(name: string): void {
    const { entrypoint, command } = this.#services[name]!;
    this.#spawn(name, [...(entrypoint ?? instruction('ENTRYPOINT')), ...(command ?? instruction('CMD'))]);
  }

  /** Resolves to the exit code. Without a signal, it waits for the service to end by itself. */
  async end(name: string, signal?: NodeJS.Signals): Promise<number | null> {
    const child = this.#running.get(name)!;
    if (signal !== undefined) child.kill(signal);
    if (child.exitCode === null && child.signalCode === null) await once(child, 'close');
    return child.exitCode;
  }

  /** Like `docker exec`. The name `host` is the machine, which reaches both the published ports and the services. */
  async exec(name: string, command: readonly string[], input = ''): Promise<string> {
    const running = promisify(execFile)('ip', this.#arguments(name, command), { timeout: 60_000 });
    running.child.stdin!.end(input);
    return (await running).stdout;
  }

  /** Rejects if the service has ended. */
  async isHealthy(name: string): Promise<boolean> {
    if (this.#running.get(name)!.exitCode !== null) throw new Error(`${name} has ended: ${this.output.get(name)}`);
    return this.exec(name, this.#services[name]!.healthcheck!.test.slice(1)).then(
      () => true,
      () => false,
    );
  }

  async close(): Promise<void> {
    await Promise.all([...this.#running.keys()].map((name) => this.end(name, 'SIGKILL')));
    for (const name of ['host', ...Object.keys(this.#services)]) run(`ip netns delete ${this.#namespace(name)}`);
    rmSync(this.#folder, { recursive: true });
  }

  #spawn(name: string, command: readonly string[]): void {
    const child = spawn('ip', this.#arguments(name, command));
    for (const stream of [child.stdout, child.stderr])
      stream.on('data', (text) => this.output.set(name, (this.output.get(name) ?? '') + text));
    this.#running.set(name, child);
  }

  #arguments(name: string, command: readonly string[]): string[] {
    const { environment = {}, hostname = name, volumes = [] } = this.#services[name] ?? {};
    const own = join(this.#folder, name);
    const mounts = [
      `hostname ${hostname}`,
      `mount --bind ${own}/opt /opt`,
      `mount --bind ${ROOT} /opt/flotilla`,
      `mount --bind ${process.execPath} /opt/bin/node`,
      ...volumes.map((volume) => `mount --bind ${this.#sourceOf(volume)} ${own}${volume.target}`),
      ...['etc', 'mnt', 'var/lib', 'tmp'].map((folder) => `mount --rbind ${own}/${folder} /${folder}`),
    ];
    const script = `${mounts.join(' && ')} && cd / && exec setpriv --reuid ${USER} --regid ${USER} --clear-groups env -i "$@"`;
    const variables = Object.entries({ ...environment, PATH: '/opt/bin:/usr/bin' }).map((pair) => pair.join('='));
    const namespaces = ['netns', 'exec', this.#namespace(name), 'unshare', '--mount', '--uts'];
    return [...namespaces, 'sh', '-c', script, 'sh', ...variables, ...command];
  }

  #makeFolders(name: string): void {
    const own = join(this.#folder, name);
    for (const folder of ['opt/flotilla', 'opt/bin', 'mnt', 'tmp']) mkdirSync(join(own, folder), { recursive: true });
    run(`chmod 1777 ${own}/tmp; touch ${own}/opt/bin/node`);
    for (const [, target, link] of IMAGE.matchAll(/ln -s (\S+) (\S+)/g))
      run(`ln -s ${target} ${own}/opt/bin/${basename(link!)}`);
    const folders = /install -d .* 770 (.*)$/m.exec(IMAGE)![1]!.replaceAll(/(?<=^| )\//g, `${own}/`);
    run(`install -d -o ${USER} -g 0 -m 770 ${folders}`);
    const hosts = Object.entries(this.#services).map(
      ([service, { hostname = '', container_name = '' }]) =>
        `${this.#address(service)} ${service} ${hostname} ${container_name}\n`,
    );
    mkdirSync(join(own, 'etc'));
    writeFileSync(join(own, 'etc/hosts'), ['127.0.0.1 localhost\n', ...hosts].join(''));
    for (const volume of this.#services[name]?.volumes ?? []) {
      mkdirSync(own + volume.target, { recursive: true });
      // A new volume takes its owner from the image's folder.
      if (volume.type === 'volume') run(`cp -aT ${own}${volume.target} ${this.#sourceOf(volume)}`);
      else cpSync(volume.source, this.#sourceOf(volume), { recursive: true });
    }
  }

  #sourceOf({ source }: { readonly source: string }): string {
    return join(this.#folder, `volume-${basename(source)}`);
  }

  #namespace(name: string): string {
    return `${basename(this.#folder)}-${name}`;
  }

  #address(name: string): string {
    return `10.92.0.${Object.keys(this.#services).indexOf(name) + 2}`;
  }
}

function run(script: string): void {
  execFileSync('sh', ['-ec', script]);
}
