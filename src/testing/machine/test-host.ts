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
import type { Disk, DiskFile } from '../../std/disk.ts';
import type { DueTimes } from '../../std/due-time.ts';
import type { Network, Socket } from '../../std/network.ts';
import { DiskFaults } from './disk-faults.ts';
import { EventGate } from './event-gate.ts';
import { MemoryDisk } from './memory-disk.ts';
import type { MemoryPeers } from './memory-peers.ts';

export interface TestHostOptions extends Required<Pick<BrokerMachine, 'log' | 'wrapHandler'>> {
  readonly peers: MemoryPeers;
  readonly isInMemory: boolean;
  readonly dueTimes: DueTimes;
  readonly skippedMs: () => number;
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
    const { log, wrapHandler, isInMemory, dueTimes, skippedMs } = this.#options;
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
      raftSettings: { reviewIntervalMs: 20, newsDelayMs: 1 },
      // In memory and on some systems, holes would double the space that records take.
      keptSettings: { isHeavy: () => false },
      readKeySet,
      recompressionThread,
      createModules: (core) => modules.createModules({ ...core, dueTimes, skippedMs }),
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

/** The disk as one start of a broker sees it. */
function gatedDisk(disk: Disk, gate: EventGate, faults: DiskFaults): Disk {
  const gatedFile = (file: DiskFile): DiskFile => ({
    path: file.path,
    write: (position, buffers) => gate.complete(() => file.write(position, buffers)),
    read: (position, length) => gate.complete(() => file.read(position, length)),
    readInto: (position, bytes) => gate.complete(() => file.readInto(position, bytes)),
    truncate: (size) => gate.complete(() => file.truncate(size)),
    size: () => gate.complete(() => file.size()),
    close: () => gate.complete(() => file.close()),
    async sync() {
      await faults.delayFlush(gate);
      await gate.complete(() => file.sync());
    },
  });
  return {
    openFile: (path, options) => gate.complete(() => disk.openFile(path, options).then(gatedFile)),
    list: (directory) => gate.complete(() => disk.list(directory)),
    makeDirectory: (path, options) => gate.complete(() => disk.makeDirectory(path, options)),
    rename: (from, to) => gate.complete(() => disk.rename(from, to)),
    removeFile: (path) => gate.complete(() => disk.removeFile(path)),
    removeDirectory: (path) => gate.complete(() => disk.removeDirectory(path)),
    syncDirectory: (path, options) => gate.complete(() => disk.syncDirectory(path, options)),
    sizeOf: (path) => gate.complete(() => disk.sizeOf(path)),
    allocateAligned: (length) => disk.allocateAligned(length),
    async space() {
      const space = await gate.complete(() => disk.space());
      return { ...space, freeBytes: faults.reportFree(space.freeBytes) };
    },
  };
}

/** A paused broker's connections are still established, as the kernel would do it. */
function gatedNetwork(network: Network, gate: EventGate): Network {
  return {
    listen: (address, accept) =>
      gate.complete(() =>
        network.listen(address, (socket) => {
          const gated = gatedSocket(socket, gate);
          gate.pass(() => accept(gated));
        }),
      ),
  };
}

function gatedSocket(socket: Socket, gate: EventGate): Socket {
  const { remoteAddress, secure } = socket;
  const gated: Socket = {
    remoteAddress,
    get certificate() {
      return socket.certificate;
    },
    secure: secure && ((done) => secure((failure) => gate.pass(() => done(failure)))),
    handlers: socket.handlers,
    write: (pieces, written) => socket.write(pieces, () => gate.pass(written)),
    pause: () => socket.pause(),
    resume: () => socket.resume(),
    end: () => socket.end(),
    destroy: () => socket.destroy(),
  };
  socket.handlers = {
    data: (chunk) => gate.passRequest(() => gated.handlers.data(chunk)),
    closed: () => gate.pass(() => gated.handlers.closed()),
  };
  return gated;
}
