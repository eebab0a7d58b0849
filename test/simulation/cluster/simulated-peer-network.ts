/**
 * The network between simulated brokers. Cluster formation requests are subject to latency and partitions. Links use
 * {@link SimulatedNetwork}, after a handshake that checks cluster, data directory and session.
 */
import { type PeerIdentity, refuseStale } from '../../../src/raft/grpc/handshake.ts';
import type { VoterAddress } from '../../../src/raft/identity/cluster-identity.ts';
import type { ClusterFormation, FormationNetwork, Presence } from '../../../src/raft/identity/formation.ts';
import type { PeerNetwork, PeerTransportOptions } from '../../../src/raft/peer-network.ts';
import type { HostPort, LinkInfo, Transport } from '../../../src/raft/transport.ts';
import { type BrokerId, brokerId } from '../../../src/std/brands.ts';
import type { SimulatedMachineTime } from '../simulated-clock.ts';
import type { SimulatedNetwork } from '../simulated-network.ts';

const ASK_TIMEOUT_MS = 1_000;

interface Listening {
  readonly own: BrokerId;
  readonly machine: SimulatedMachineTime;
  readonly formation: ClusterFormation;
  readonly onHello: (presence: Presence) => void;
}

/** All Raft ports of a simulated cluster. */
export class SimulatedPeerPorts {
  readonly network: SimulatedNetwork;
  /** By address. */
  readonly listening = new Map<string, Listening>();
  /** By incarnation, so that a process can be told that its store is refused. */
  readonly transports = new Map<string, { machine: SimulatedMachineTime; options: PeerTransportOptions }>();

  constructor(network: SimulatedNetwork) {
    this.network = network;
  }

  /** The network of a new process. */
  process(own: number, machine: SimulatedMachineTime): PeerNetwork {
    return new SimulatedPeerNetwork(this, brokerId(own), machine);
  }

  kill(own: number, machine: SimulatedMachineTime): void {
    this.silence(machine);
    this.network.kill(brokerId(own));
  }

  /** Stops the process from responding. */
  silence(machine: SimulatedMachineTime): void {
    for (const [place, listening] of this.listening) if (listening.machine === machine) this.listening.delete(place);
    for (const [start, transport] of this.transports) if (transport.machine === machine) this.transports.delete(start);
  }
}

function placeOf({ host, port }: HostPort): string {
  return `${host}:${port}`;
}

class SimulatedPeerNetwork implements PeerNetwork {
  readonly formation: FormationNetwork;
  readonly #ports: SimulatedPeerPorts;
  readonly #own: BrokerId;
  readonly #machine: SimulatedMachineTime;
  #answering: Listening | undefined;

  constructor(ports: SimulatedPeerPorts, own: BrokerId, machine: SimulatedMachineTime) {
    this.#ports = ports;
    this.#own = own;
    this.#machine = machine;
    this.formation = { ask: (voter, presence) => this.#ask(voter, presence) };
  }

  answer(own: BrokerId, formation: ClusterFormation, onHello: (presence: Presence) => void): void {
    this.#answering = { own, machine: this.#machine, formation, onHello };
  }

  listen(address: HostPort): Promise<void> {
    if (this.#answering !== undefined) this.#ports.listening.set(placeOf(address), this.#answering);
    return Promise.resolve();
  }

  createTransport(options: PeerTransportOptions): Transport {
    const { local, sessions, acceptPeer } = options;
    this.#ports.transports.set(local.incarnation, { machine: this.#machine, options });
    const isStale = (peer: PeerIdentity): boolean => {
      const reason = refuseStale(options, peer)?.reason;
      if (reason === undefined) return false;
      const refused = this.#ports.transports.get(peer.incarnation);
      refused?.machine.after(1, () => refused.options.ownStoreIsStale(reason));
      return true;
    };
    const admit = async (info: LinkInfo): Promise<boolean> => {
      const peer = info as PeerIdentity;
      if (peer.clusterId !== local.clusterId || peer.storeId === local.storeId) return false;
      if (acceptPeer(peer) !== undefined || isStale(peer)) return false;
      try {
        await sessions.record(peer.storeId, { session: peer.session, incarnation: peer.incarnation });
      } catch (error) {
        options.fatal(error);
        return false;
      }
      return !isStale(peer);
    };
    return this.#ports.network.process(this.#machine, local, admit);
  }

  close(): void {
    this.#ports.silence(this.#machine);
  }

  #ask(voter: VoterAddress, presence: Presence): Promise<Presence> {
    const target = voter.brokerId;
    const { network, listening } = this.#ports;
    const machine = this.#machine;
    return new Promise((resolve, reject) => {
      machine.after(ASK_TIMEOUT_MS, () => reject(new Error('No answer')));
      network.time.after(network.latencyMs(network.random), () => {
        if (network.isBlocked(this.#own, target)) return;
        const peer = listening.get(placeOf(voter));
        if (peer?.own !== target) {
          machine.deliver(() => reject(new Error('Nobody listens')));
          return;
        }
        peer.machine.deliver(() => {
          const answer = peer.formation.answer(presence);
          if (answer.claim === undefined) peer.onHello(presence);
          network.time.after(network.latencyMs(network.random), () => {
            if (!network.isBlocked(target, this.#own)) machine.deliver(() => resolve(answer));
          });
        });
      });
    });
  }
}
