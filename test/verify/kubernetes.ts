/** A Kubernetes control plane without nodes. It creates pods, and the test sets their status. */
import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { mkdtempSync, openSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type ClaimedPorts, claimPorts } from '../support/claim-ports.ts';
import { until } from '../support/until.ts';

const TOKEN = 'administrator';

export class Kubernetes {
  readonly #directory = mkdtempSync(join(tmpdir(), 'flotilla-kubernetes-'));
  readonly accessFile = join(this.#directory, 'access.json');
  readonly #processes: ChildProcess[] = [];
  #claimed: ClaimedPorts | undefined;

  async start(): Promise<void> {
    this.#claimed = await claimPorts(3);
    const { ports } = this.#claimed;
    const [client, peer, api] = ports.map((port) => `127.0.0.1:${port}`);
    this.#run('etcd', [
      `--data-dir=${join(this.#directory, 'etcd')}`,
      `--listen-client-urls=http://${client}`,
      `--advertise-client-urls=http://${client}`,
      `--listen-peer-urls=http://${peer}`,
      `--initial-advertise-peer-urls=http://${peer}`,
      `--initial-cluster=default=http://${peer}`,
    ]);
    const key = join(this.#directory, 'accounts.key');
    execFileSync('openssl', ['genrsa', '-out', key, '2048'], { stdio: 'ignore' });
    const tokens = this.#write('tokens.csv', `${TOKEN},admin,admin,system:masters\n`);
    this.#run('kube-apiserver', [
      `--etcd-servers=http://${client}`,
      '--bind-address=127.0.0.1',
      '--advertise-address=127.0.0.1',
      `--secure-port=${ports[2]}`,
      `--cert-dir=${join(this.#directory, 'certificates')}`,
      `--token-auth-file=${tokens}`,
      '--service-account-issuer=https://accounts.invalid',
      `--service-account-key-file=${key}`,
      `--service-account-signing-key-file=${key}`,
      '--service-cluster-ip-range=10.0.0.0/24',
      '--disable-admission-plugins=ServiceAccount',
    ]);
    const cluster = { server: `https://${api}`, 'insecure-skip-tls-verify': true };
    const access = {
      apiVersion: 'v1',
      kind: 'Config',
      clusters: [{ name: 'test', cluster }],
      users: [{ name: 'admin', user: { token: TOKEN } }],
      contexts: [{ name: 'test', context: { cluster: 'test', user: 'admin' } }],
      'current-context': 'test',
    };
    this.#write('access.json', JSON.stringify(access));
    await until(() => this.#answers());
    this.#run('kube-controller-manager', [
      `--kubeconfig=${this.accessFile}`,
      '--controllers=statefulset,disruption,garbagecollector',
      '--leader-elect=false',
      '--secure-port=0',
    ]);
  }

  kubectl(...args: readonly string[]): string {
    return execFileSync('kubectl', [`--kubeconfig=${this.accessFile}`, ...args], {
      encoding: 'utf8',
      stdio: ['ignore', 'pipe', 'pipe'],
    });
  }

  /** Name → unique id of each pod. */
  pods(): Map<string, string> {
    const { items } = JSON.parse(this.kubectl('get', 'pods', '-o', 'json')) as {
      items: { metadata: { name: string; uid: string } }[];
    };
    return new Map(items.map(({ metadata }) => [metadata.name, metadata.uid]));
  }

  /** Reports a successful readiness probe, as a kubelet would. */
  becomeReady(pod: string): void {
    const conditions = [{ type: 'Ready', status: 'True', lastTransitionTime: '2020-01-01T00:00:00Z' }];
    const patch = JSON.stringify({ status: { phase: 'Running', conditions } });
    this.kubectl('patch', 'pod', pod, '--subresource=status', '--type=merge', `--patch=${patch}`);
  }

  async stop(): Promise<void> {
    for (const child of this.#processes.toReversed()) child.kill('SIGKILL');
    await until(() => this.#processes.every(({ exitCode, signalCode }) => exitCode !== null || signalCode !== null));
    this.#claimed?.release();
    rmSync(this.#directory, { recursive: true });
  }

  #answers(): boolean {
    try {
      return this.kubectl('get', '--raw', '/readyz') === 'ok';
    } catch {
      return false;
    }
  }

  #run(program: string, args: readonly string[]): void {
    const log = openSync(join(this.#directory, `${program}.log`), 'w');
    this.#processes.push(spawn(program, args, { stdio: ['ignore', log, log], cwd: this.#directory }));
  }

  #write(name: string, text: string): string {
    const path = join(this.#directory, name);
    writeFileSync(path, text, { mode: 0o600 });
    return path;
  }
}
