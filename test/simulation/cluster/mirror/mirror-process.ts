/** A process of `flotilla mirror`, with its clients of both clusters. It can die or lose its network. */
import { KafkaClient } from '../../../../src/client/kafka-client.ts';
import type { Clusters } from '../../../../src/client/mirror/clusters.ts';
import { WorkerProcess } from '../queues/worker-process.ts';
import type { VirtualClientOptions } from '../virtual-client.ts';
import type { SourceCluster } from './source-cluster.ts';

const TIMEOUT_MS = 4_000;

export class MirrorProcess extends WorkerProcess {
  readonly clusters: Clusters;

  constructor(client: VirtualClientOptions, source: SourceCluster) {
    super(client);
    const machine = this.newMachine();
    const { login } = client.network;
    const target = new KafkaClient({
      ...machine,
      bootstrap: client.bootstrap.map((port) => ({ host: 'broker', port })),
      clientId: 'mirror',
      timeoutMs: TIMEOUT_MS,
      login: login && { credentials: login, random: machine.random },
    });
    this.clusters = { source: source.clientOn(machine, TIMEOUT_MS), target };
  }
}
