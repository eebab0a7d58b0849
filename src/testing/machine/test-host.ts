import type { BrokerConfig } from '../../broker/config/broker-config.ts';
import { NodeHttpServer } from '../../node/http/node-http.ts';
import { readKeySet } from '../../node/http/read-key-set.ts';
import { NodeNetwork } from '../../node/net/node-network.ts';
import { descriptorsMax, nodeProcessFacts } from '../../node/node-process.ts';
import { nodeRandom } from '../../node/node-random.ts';
import { nodeClock } from '../../node/node-time.ts';
import type { BrokerMachine, ClosableMachine } from '../../server/broker-machine.ts';
import { openModules } from '../../server/node/open-modules.ts';
import { workerThread } from '../../server/node/worker-thread.ts';
import { DiskFaults } from './disk-faults.ts';
import { EventGate } from './event-gate.ts';
import { gatedDisk } from './gated-disk.ts';
import { gatedNetwork } from './gated-network.ts';
import { MemoryDisk } from './memory-disk.ts';
import type { MemoryPeers } from './memory-peers.ts';

export interface TestHostOptions extends Required<Pick<BrokerMachine, 'log' | 'wrapHandler'>> {
  readonly peers: MemoryPeers;
  readonly isInMemory: boolean;
}

/** What outlives the starts of one broker: its disk and that disk's faults. */
export class TestHost {
  readonly diskFaults = new DiskFaults();
  /** The gate of the latest start. */
  gate = new EventGate();
  readonly #options: TestHostOptions;
  readonly #memory = new MemoryDisk();

  constructor(options: TestHostOptions) {
    this.#options = options;
  }

  async openMachine(config: BrokerConfig): Promise<ClosableMachine> {
    const { log, wrapHandler, isInMemory } = this.#options;
    const gate = new EventGate();
    this.gate = gate;
    const registryHttp = new NodeHttpServer(undefined, log);
    const modules = await openModules(config, {
      listen: (address, answer) =>
        registryHttp.listen(
          address,
          (request) => new Promise((resolve) => gate.passRequest(() => resolve(answer(request)))),
        ),
    });
    const directory = isInMemory ? undefined : await (await import('./open-directory.ts')).openDirectory(config);
    const peers = this.#options.peers.open(config['node.id'], gate);
    const network = new NodeNetwork(log);
    const recompressionThread = workerThread('recompression-thread');
    return {
      clock: nodeClock,
      random: nodeRandom,
      timers: gate,
      disk: gatedDisk(directory?.disk ?? this.#memory, gate, this.diskFaults),
      network: gatedNetwork(network, gate),
      peers,
      // These brokers have no HTTP port. The console and doctor use the Kafka port.
      http: { listen: async () => ({ port: 0, async close() {} }) },
      log,
      // Each method of the cluster waits until followers know of commits, and until the ISR shows it.
      raftTimings: { reviewIntervalMs: 20, newsDelayMs: 1 },
      readKeySet,
      recompressionThread,
      createModules: modules.createModules,
      wrapHandler,
      processFacts: () => ({ ...nodeProcessFacts(), descriptorsMax: descriptorsMax() }),
      async close() {
        gate.close();
        peers.close();
        network.close();
        await Promise.all([directory?.close(), recompressionThread.close(), registryHttp.close(), modules.close()]);
      },
    };
  }
}
