/** A broker's machine on Node, for the broker's own process and for tests that run brokers in theirs. */
import type { BrokerConfig } from '../../broker/config/broker-config.ts';
import { NodeDisk } from '../../node/disk/node-disk.ts';
import { NodeHttpServer } from '../../node/http/node-http.ts';
import { readKeySet } from '../../node/http/read-key-set.ts';
import { NodeNetwork } from '../../node/net/node-network.ts';
import { descriptorsMax, nodeProcessFacts } from '../../node/node-process.ts';
import { nodeRandom } from '../../node/node-random.ts';
import { ClosableTimers, nodeClock } from '../../node/node-time.ts';
import { GrpcPeerNetwork } from '../../raft/grpc/grpc-peer-network.ts';
import type { BrokerMachine, ClosableMachine } from '../broker-machine.ts';
import { BrokerDirectories } from './broker-directories.ts';
import { openModules } from './open-modules.ts';
import { openPeerSecurity } from './open-peer-security.ts';
import { workerThread } from './worker-thread.ts';

export interface NodeMachine extends ClosableMachine {
  /** Reads the certificates of all listeners again, if their files changed. */
  checkCertificates(): Promise<void>;
}

export type MachineOverrides = Pick<BrokerMachine, 'log'> &
  Partial<Pick<BrokerMachine, 'auditLog' | 'descriptors' | 'processFacts'>>;

export async function openNodeMachine(config: BrokerConfig, overrides: MachineOverrides): Promise<NodeMachine> {
  const { log, descriptors } = overrides;
  const timers = new ClosableTimers();
  const { data, wal } = new BrokerDirectories(config);
  const disk = await NodeDisk.open(data);
  const walDirectory = wal && { disk: await NodeDisk.open(wal.path), isInDataDirectory: wal.isInDataDirectory };
  const { security, files } = await openPeerSecurity(config, log, { clock: nodeClock, timers });
  const peers = new GrpcPeerNetwork(security, timers, log, {
    certificate: files,
    isPrivate: process.env.FLOTILLA_NEW_CLUSTER === '1',
  });
  const network = new NodeNetwork(log);
  const http = new NodeHttpServer(descriptors?.httpConnections, log);
  const recompressionThread = workerThread('recompression-thread');
  const registryHttp = new NodeHttpServer(descriptors?.registryConnections, log);
  const modules = await openModules(config, registryHttp);
  return {
    clock: nodeClock,
    random: nodeRandom,
    timers,
    disk,
    walDirectory,
    peers,
    network,
    http,
    readKeySet,
    recompressionThread,
    // Elsewhere a hole may be filled with zeros, which takes the same writes and twice the space.
    keptSettings: process.platform === 'linux' ? undefined : { isHeavy: () => false },
    createModules: modules.createModules,
    processFacts: () => ({ ...nodeProcessFacts(), descriptorsMax: descriptorsMax() }),
    ...overrides,
    async checkCertificates() {
      await Promise.all([
        network.checkCertificates(),
        http.checkCertificate(),
        registryHttp.checkCertificate(),
        files?.check(),
      ]);
    },
    async close() {
      const parts = [
        timers,
        disk,
        walDirectory?.disk,
        peers,
        files,
        network,
        http,
        registryHttp,
        modules,
        recompressionThread,
      ];
      await Promise.all(parts.map((part) => part?.close()));
    },
  };
}
