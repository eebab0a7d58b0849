/** The network for cluster formation and for links: gRPC (grpc/grpc-peer-network.ts) or the simulator. */
import type { BrokerId } from '../std/brands.ts';
import type { Random, Timers } from '../std/environment.ts';
import type { Log } from '../std/log.ts';
import type { ListenerCertificate } from '../std/network.ts';
import type { LocalPeer, PeerIdentity } from './grpc/handshake.ts';
import type { ClusterFormation, FormationNetwork, Presence } from './identity/formation.ts';
import type { PeerSessions } from './peer-sessions.ts';
import type { Transport } from './transport.ts';

export interface PeerTransportOptions {
  readonly local: LocalPeer;
  readonly sessions: PeerSessions;
  readonly timers: Timers;
  readonly random: Random;
  readonly log: Log;
  /** Why a peer of this cluster is rejected, e.g. because its broker id belongs to another store. */
  acceptPeer(peer: PeerIdentity): string | undefined;
  /** Why the peer's store is known to have lost what it flushed. */
  refuseRollback(peer: PeerIdentity): string | undefined;
  /** A peer knows a later state of this broker's own store, which must therefore not be used. */
  ownStoreIsStale(reason: string): void;
  /** The disk failed. */
  fatal(error: unknown): void;
}

export interface PeerNetwork {
  readonly formation: FormationNetwork;
  /** This broker's certificate; undefined without TLS. */
  readonly certificate?: ListenerCertificate | undefined;
  /** Serves `formation` for the broker's lifetime. `onHello` gets each caller whose broker id is not in dispute. */
  answer(own: BrokerId, formation: ClusterFormation, onHello: (presence: Presence) => void): void;
  /** Gives the port's health service, if it has one, the readiness check of /readyz. */
  reportReadiness?(isReady: () => boolean): void;
  /** Rejects if the address is not allowed or cannot be bound. */
  listen(address: { readonly host: string; readonly port: number }): Promise<unknown>;
  /** Called once, after {@link listen}. */
  createTransport(options: PeerTransportOptions): Transport;
  /** Stops listening and drops all connections. */
  close(): void;
}
