/** {@link PeerNetwork} on the broker's Raft port. */
import type { BrokerId } from '../../std/brands.ts';
import type { Timers } from '../../std/environment.ts';
import type { Log } from '../../std/log.ts';
import type { ListenerCertificate } from '../../std/network.ts';
import type { ClusterFormation, FormationNetwork, Presence } from '../identity/formation.ts';
import type { PeerNetwork, PeerTransportOptions } from '../peer-network.ts';
import type { Transport } from '../transport.ts';
import { GrpcTransport } from './grpc-transport.ts';
import { answerHello, formationNetwork } from './hello-exchange.ts';
import { PeerEndpoint } from './peer-endpoint.ts';
import { PeerNames } from './peer-names.ts';
import type { PeerSecurity } from './peer-security.ts';

interface PeerNetworkOptions extends Pick<FormationNetwork, 'isPrivate'> {
  readonly certificate: ListenerCertificate | undefined;
}

export class GrpcPeerNetwork implements PeerNetwork {
  readonly formation: FormationNetwork;
  readonly certificate: ListenerCertificate | undefined;
  readonly #endpoint: PeerEndpoint;
  #transport: Transport | undefined;

  constructor(
    security: PeerSecurity,
    timers: Timers,
    log: Log,
    { certificate, isPrivate = false }: PeerNetworkOptions,
  ) {
    this.certificate = certificate;
    this.#endpoint = new PeerEndpoint(security, timers, new PeerNames(timers, log));
    this.formation = { ...formationNetwork(this.#endpoint), isPrivate };
  }

  answer(own: BrokerId, formation: ClusterFormation, onHello: (presence: Presence) => void): void {
    answerHello(this.#endpoint, own, formation, onHello);
  }

  reportReadiness(isReady: () => boolean): void {
    this.#endpoint.isReady = isReady;
  }

  listen(address: { readonly host: string; readonly port: number }): Promise<number> {
    return this.#endpoint.listen(address);
  }

  createTransport(options: PeerTransportOptions): Transport {
    this.#transport = new GrpcTransport({ ...options, endpoint: this.#endpoint });
    return this.#transport;
  }

  close(): void {
    void this.#transport?.close();
    this.#endpoint.close();
  }
}
