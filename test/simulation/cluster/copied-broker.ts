/**
 * A second broker with a copied node.id and an empty disk, restarted whenever it exits. It must never join the cluster,
 * not even while the original restarts, and it must exit once the original is running.
 */

import { StoreRefusedError } from '../../../src/raft/identity/store-claim.ts';
import type { PeerNetwork } from '../../../src/raft/peer-network.ts';
import { BrokerInstance } from '../../../src/server/broker-instance.ts';
import { createModules } from '../../../src/server/modules.ts';
import type { Log } from '../../../src/std/log.ts';
import type { SeededRandom } from '../../../src/std/seeded-random.ts';
import { Violation } from '../raft-oracle.ts';
import type { SimulatedMachineTime, SimulatedTime } from '../simulated-clock.ts';
import { SimulatedDisk } from '../simulated-disk.ts';
import { NO_HTTP, type SimulatedNode } from './simulated-node.ts';
import type { SimulatedPeerPorts } from './simulated-peer-network.ts';

const HOST = '127.0.0.2';

export interface CopiedBrokerOptions {
  readonly node: SimulatedNode;
  readonly time: SimulatedTime;
  readonly random: SeededRandom;
  readonly peers: SimulatedPeerPorts;
  /** Called when the copy is rejected, as expected. */
  readonly ended: () => void;
  readonly fail: (error: unknown) => void;
  readonly log: (line: string) => void;
}

export class CopiedBroker {
  readonly node: SimulatedNode;
  readonly #options: CopiedBrokerOptions;
  readonly #disk: SimulatedDisk;
  #machine: SimulatedMachineTime | undefined;

  constructor(options: CopiedBrokerOptions) {
    this.#options = options;
    this.node = options.node;
    this.#disk = new SimulatedDisk(options.time, { seed: options.random.uint32() });
  }

  get isRunning(): boolean {
    return this.#machine !== undefined;
  }

  start(): void {
    const { node, time, random, log, ended, fail } = this.#options;
    const machine = time.machine();
    this.#machine = machine;
    const say: Log['info'] = (_, message) => {
      if (this.#machine === machine) log(`copy of broker ${node.brokerId}: ${message}`);
    };
    const end = (error: unknown): void => {
      if (this.#machine !== machine) return;
      this.stop();
      log(`copy of broker ${node.brokerId} ends: ${error instanceof Error ? error.message : String(error)}`);
      if (error instanceof StoreRefusedError) ended();
      else fail(error);
    };
    const instance = new BrokerInstance(
      node.config(HOST),
      {
        clock: machine,
        timers: machine,
        random: random.fork(),
        disk: this.#disk.mount(machine),
        network: {
          listen: () => Promise.reject(new Violation('A second broker with the same node.id serves clients')),
        },
        peers: this.#peers(machine),
        http: NO_HTTP,
        recompressionThread: { call: () => Promise.reject(new Error('No thread')), async close() {} },
        createModules: (core) => createModules(core, { openStore: () => Promise.reject(new Error('No bucket')) }),
        log: { debug: say, info: say, warn: say, error: say },
        processFacts: () => ({
          residentBytes: 0,
          heapUsedBytes: 0,
          externalBytes: 0,
          unaccountedBytes: 0,
          cpuSeconds: 0,
        }),
      },
      end,
    );
    instance.start().catch(end);
  }

  stop(): void {
    const machine = this.#machine;
    if (machine === undefined) return;
    this.#machine = undefined;
    machine.kill();
    this.#options.peers.silence(machine);
    this.#disk.kill(this.#options.random);
  }

  #peers(machine: SimulatedMachineTime): PeerNetwork {
    const { node, peers } = this.#options;
    const network = peers.process(node.brokerId, machine);
    return {
      formation: network.formation,
      answer: (own, formation, onHello) => network.answer(own, formation, onHello),
      listen: (address) => network.listen(address),
      createTransport: () => {
        throw new Violation(`A second broker with node.id=${node.brokerId} became part of the cluster`);
      },
      close: () => network.close(),
    };
  }
}
