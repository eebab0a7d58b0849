/** Flotilla with a plaintext and a TLS listener, which cluster.sh does not offer. */
import { join } from 'node:path';
import { parseProperties } from '../../../src/local/cluster-files.ts';
import { builtFile } from '../../../test/support/build.ts';
import { BenchCluster } from '../bench-cluster.ts';
import type { FlotillaOptions } from '../flotilla-system.ts';
import type { System, SystemKind } from '../system.ts';
import { TLS_PORT_OFFSET } from './tls.ts';

export function flotillaWithTls(options: FlotillaOptions): SystemKind {
  return { name: options.name, managed: true, create: () => createSystem(options) };
}

function createSystem({ name, directory, port, properties, repository }: FlotillaOptions): System {
  const cluster = new BenchCluster({
    main: builtFile('flotilla-broker.cjs', repository),
    directory: join(directory, name),
    port,
    properties(id, { endpoints }) {
      const own = endpoints[id - 1]!;
      const listeners = `PLAINTEXT://${own.host}:${own.port},SSL://${own.host}:${own.port + TLS_PORT_OFFSET}`;
      return { listeners, 'advertised.listeners': listeners, ...parseProperties(properties) };
    },
  });
  const refuse = (): Promise<never> => Promise.reject(new Error('The comparison does not restart brokers'));
  return {
    name,
    managed: true,
    endpoints: cluster.endpoints,
    dataDirectory: cluster.directory,
    pids: () => new Map(cluster.ids.map((id) => [id, cluster.broker(id).pid])),
    metrics: (id) => cluster.metrics(id),
    async start() {
      const sinceMs = performance.now();
      await cluster.start();
      return performance.now() - sinceMs;
    },
    revive: refuse,
    stop: refuse,
    wipe: () => cluster.close(),
  };
}
