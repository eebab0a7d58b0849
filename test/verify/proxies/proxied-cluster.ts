/** Three broker processes that reach each other only through a proxy. Everything ends with the current test. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, onTestFinished } from 'vitest';
import { TestAuthority } from '../../../src/local/test-authority.ts';
import type { Endpoint } from '../../support/clients/raw-client.ts';
import { freePorts } from '../free-ports.ts';
import { pairsOf, RunningProgram } from '../running-program.ts';
import type { ProxyKind } from './proxy-kinds.ts';

const BROKER = fileURLToPath(new URL('../../../dist/src/flotilla-broker.cjs', import.meta.url));
const HOST = '127.0.0.1';
/** So long that a failover within a second cannot come from this timeout. */
const LIVENESS_TIMEOUT_MS = 5_000;
export const IDS = [1, 2, 3] as const;

interface Ports {
  readonly kafka: number;
  readonly http: number;
  readonly back: number;
  readonly front: number;
}

export class ProxiedCluster {
  readonly #directory = mkdtempSync(join(tmpdir(), 'flotilla-proxies-'));
  readonly #kind: ProxyKind;
  readonly #ports: readonly Ports[];
  readonly #brokers = new Map<number, RunningProgram>();

  private constructor(kind: ProxyKind, ports: readonly Ports[]) {
    this.#kind = kind;
    this.#ports = ports;
    onTestFinished(() => rmSync(this.#directory, { recursive: true, force: true }));
  }

  static async start(kind: ProxyKind): Promise<ProxiedCluster> {
    const free = [...(await freePorts(4 * IDS.length))];
    const ports = IDS.map(() => ({ kafka: free.pop()!, http: free.pop()!, back: free.pop()!, front: free.pop()! }));
    const cluster = new ProxiedCluster(kind, ports);
    const authority = new TestAuthority();
    writeFileSync(cluster.#file('ca.pem'), authority.certificate);
    writeFileSync(cluster.#file('broker.pem'), authority.keyStoreOf('broker', [HOST]));
    new RunningProgram(kind.program, kind.configure(cluster.#directory, ports));
    await cluster.startBrokers(...IDS);
    return cluster;
  }

  get bootstrap(): Endpoint[] {
    return this.#ports.map(({ kafka }) => ({ host: HOST, port: kafka }));
  }

  /** The arguments with which grpcurl reaches a broker's Raft port, or the proxy in front of it. */
  grpcurlTarget(id: number, port: 'front' | 'back'): string[] {
    const keys = this.#file('broker.pem');
    const tls = ['-cacert', this.#file('ca.pem'), '-cert', keys, '-key', keys];
    return [...(this.#kind.passesTls ? tls : ['-plaintext']), `${HOST}:${this.#portsOf(id)[port]}`];
  }

  /** Resolves when all brokers are ready. */
  async startBrokers(...ids: number[]): Promise<void> {
    for (const id of ids) {
      const file = this.#file(`broker-${id}.properties`);
      writeFileSync(file, pairsOf(this.#propertiesOf(id)).join('\n'));
      // A broker logs to stdout, and a failed test shows stderr.
      this.#brokers.set(id, new RunningProgram('sh', ['-c', 'exec "$0" "$1" >&2', BROKER, file]));
    }
    await this.untilReady();
  }

  async untilReady(): Promise<void> {
    const states = () => Promise.all(IDS.map((id) => this.#get(id, '/readyz').catch(String)));
    await expect.poll(states, { timeout: 60_000, interval: 100 }).toEqual(IDS.map(() => 'ready'));
  }

  kill(id: number): Promise<void> {
    return this.#brokers.get(id)!.kill();
  }

  /** Summed over the brokers. */
  async linksLost(): Promise<number> {
    const pages = await Promise.all(IDS.map((id) => this.#get(id, '/metrics')));
    return pages.reduce((sum, page) => sum + Number(/^flotilla_raft_links_lost_total\S* (\d+)/m.exec(page)![1]), 0);
  }

  async #get(id: number, path: string): Promise<string> {
    return (await (await fetch(`http://${HOST}:${this.#portsOf(id).http}${path}`)).text()).trim();
  }

  #propertiesOf(id: number): Record<string, string | number> {
    const { kafka, http, back, front } = this.#portsOf(id);
    const tls = {
      'raft.tls.mode': 'required',
      'listener.name.raft.ssl.keystore.location': this.#file('broker.pem'),
      'listener.name.raft.ssl.truststore.location': this.#file('ca.pem'),
    };
    return {
      'node.id': id,
      listeners: `PLAINTEXT://${HOST}:${kafka}`,
      'http.listener': `${HOST}:${http}`,
      'raft.listener': `${HOST}:${back}`,
      'raft.advertised.listener': `${HOST}:${front}`,
      'controller.quorum.voters': IDS.map((voter) => `${voter}@${HOST}:${this.#portsOf(voter).front}`).join(),
      'raft.liveness.timeout.ms': LIVENESS_TIMEOUT_MS,
      'log.dirs': this.#file(`data-${id}`),
      ...(this.#kind.passesTls ? tls : {}),
    };
  }

  #portsOf(id: number): Ports {
    return this.#ports[id - 1]!;
  }

  #file(name: string): string {
    return join(this.#directory, name);
  }
}
