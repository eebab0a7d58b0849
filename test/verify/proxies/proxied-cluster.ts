/** Three broker processes that reach each other only through a proxy. Everything ends with the current test. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { onTestFailed, onTestFinished } from 'vitest';
import { TestAuthority } from '../../../src/local/test-authority.ts';
import { BUILT } from '../../support/broker-process.ts';
import { ProcessCluster } from '../../support/process-cluster.ts';
import { freePorts } from '../free-ports.ts';
import { RunningProgram } from '../running-program.ts';
import type { ProxyKind, Route } from './proxy-kinds.ts';

const HOST = '127.0.0.1';
/** So long that a failover within a second cannot come from this timeout. */
const LIVENESS_TIMEOUT_MS = 5_000;

export interface ProxiedCluster {
  readonly brokers: ProcessCluster;
  /** The arguments with which grpcurl reaches a broker's Raft port, or the proxy in front of it. */
  grpcurlTarget(id: number, port: keyof Route): string[];
  /** Summed over the brokers. */
  linksLost(): Promise<number>;
}

export async function startProxiedCluster(kind: ProxyKind): Promise<ProxiedCluster> {
  const fronts = await freePorts(3);
  const brokers: ProcessCluster = await ProcessCluster.create({
    program: { command: BUILT },
    properties: (id) => ({
      'raft.advertised.listener': `${HOST}:${fronts[id - 1]}`,
      'controller.quorum.voters': fronts.map((front, index) => `${index + 1}@${HOST}:${front}`).join(),
      'raft.liveness.timeout.ms': LIVENESS_TIMEOUT_MS,
      ...(kind.passesTls && {
        'raft.tls.mode': 'required',
        'listener.name.raft.ssl.keystore.location': keys,
        'listener.name.raft.ssl.truststore.location': ca,
      }),
    }),
  });
  onTestFailed(() => console.error(brokers.lastOutput));
  onTestFinished(() => brokers.close());
  const [ca, keys] = [join(brokers.directory, 'ca.pem'), join(brokers.directory, 'broker.pem')];
  const authority = await TestAuthority.create();
  writeFileSync(ca, authority.certificate);
  writeFileSync(keys, await authority.keyStoreOf('broker', [HOST]));
  const routes = fronts.map((front, index) => ({ front, back: brokers.portOf(index + 1, 'raft') }));
  new RunningProgram(kind.program, kind.configure(brokers.directory, routes));
  await brokers.start();
  const security = kind.passesTls ? ['-cacert', ca, '-cert', keys, '-key', keys] : ['-plaintext'];
  return {
    brokers,
    grpcurlTarget: (id, port) => [...security, `${HOST}:${routes[id - 1]![port]}`],
    async linksLost() {
      const pages = await Promise.all(brokers.ids.map((id) => brokers.metrics(id)));
      return pages.reduce((sum, page) => sum + Number(/^flotilla_raft_links_lost_total\S* (\d+)/m.exec(page)![1]), 0);
    },
  };
}
