/**
 * The Kafka listeners. They serve admitted clients (`connection-admission.ts`), and close connections that are idle,
 * do not read, hold memory without progress, or have an expired certificate.
 */

import type { TimerHandle, Timers } from '../../std/environment.ts';
import type { Listener, ListenerAddress, ListenerCertificate, Network, Socket } from '../../std/network.ts';
import { onSharedTimer } from '../../std/shared-timer.ts';
import { LimitMeter } from '../limits/limit-meter.ts';
import type { Client } from '../security/authorizer.ts';
import { ANONYMOUS, type Principal } from '../security/principal.ts';
import type { SaslServer } from '../security/sasl/sasl-session.ts';
import { ClientConnection, type ConnectionEnvironment } from './connection.ts';
import {
  type AdmissionLimits,
  type AdmissionOptions,
  ConnectionAdmission,
  type IncomingConnection,
  ListenerAdmission,
} from './connection-admission.ts';
import { IDLE_CONNECTIONS } from './connection-limits.ts';
import { ConnectionRanking, heaviestClient } from './connection-ranking.ts';

const SWEEP_INTERVAL_MS = 1000;
/** After this many consecutive sweeps without request memory, the largest incomplete request is dropped. */
const SWEEPS_WITHOUT_MEMORY_MAX = 10;

export interface ClientAddress
  extends ListenerAddress,
    Pick<AdmissionOptions, 'connectionsMax' | 'connectionsPerSecond'> {
  readonly name: string;
  /** Maps a certificate subject to a user; undefined rejects it. Absent if certificates do not identify users. */
  readonly userOf?: ((subject: string) => string | undefined) | undefined;
  /** Undefined if the listener does not use SASL. */
  readonly sasl?: SaslServer | undefined;
}

export interface ClientListenerOptions {
  readonly network: Network;
  readonly timers: Timers;
  readonly addresses: readonly ClientAddress[];
  readonly limits: AdmissionLimits;
  readonly environment: Omit<ConnectionEnvironment, 'listener' | 'sasl'>;
  /** Called when a client has authenticated with a certificate. */
  readonly onCertified?: (client: Client) => void;
}

export class ClientListener {
  readonly admission: ConnectionAdmission;
  readonly limits: readonly LimitMeter[];
  readonly #idleMeter: LimitMeter;
  readonly #exemptMax: number;
  readonly #options: ClientListenerOptions;
  readonly #connections = new Map<ClientConnection, Socket>();
  #listeners: readonly Listener[] = [];
  #sweepTimer: TimerHandle | undefined;
  #nextConnectionId = 1;
  #sweepsWithoutMemory = 0;
  #isSuspended = false;
  #onAllClosed: (() => void) | undefined;

  constructor(options: ClientListenerOptions) {
    const { limits, timers, environment } = options;
    const { clock, log, observer, quotas } = environment;
    this.#options = options;
    this.admission = new ConnectionAdmission({
      limits,
      timers,
      clock,
      log,
      observer,
      quotaWaitMs: (host) => quotas.connectionWaitMs(host),
    });
    this.#exemptMax = Math.floor(limits.connectionsMax / 2);
    this.#idleMeter = new LimitMeter(IDLE_CONNECTIONS, clock, () => {
      const exempt = this.#exemptConnections(clock.monotonicMs());
      return { used: exempt.size, max: this.#exemptMax, heaviest: () => heaviestClient(exempt) };
    });
    this.limits = [...this.admission.slots.meters, this.admission.unauthenticatedMeter, this.#idleMeter];
  }

  /** The bound port of the first listener. */
  get port(): number {
    return this.#listeners[0]?.port ?? this.#options.addresses[0]!.port;
  }

  get connectionCount(): number {
    return this.#connections.size;
  }

  *certificates(): Generator<{ listener: string; certificate: ListenerCertificate }> {
    for (const [index, { certificate }] of this.#listeners.entries()) {
      if (certificate !== undefined) yield { listener: this.#options.addresses[index]!.name, certificate };
    }
  }

  /** Rejects if an address cannot be bound or a certificate is unusable. */
  async open(): Promise<void> {
    const { network, addresses, environment } = this.#options;
    this.#listeners = await Promise.all(
      addresses.map((address) => {
        const named = { ...environment, listener: address.name, sasl: address.sasl };
        const door = new ListenerAdmission({ ...address, isTls: address.tls !== undefined }, (visitor) =>
          this.#serve(visitor, address, named),
        );
        return network.listen(address, (socket) => this.admission.arrive(socket, door));
      }),
    );
    this.#scheduleSweep();
  }

  /** Stops accepting, and closes connections once their requests are answered, or after `timeoutMs`. */
  async close(timeoutMs: number): Promise<void> {
    this.#sweepTimer?.cancel();
    await Promise.all(this.#listeners.map((listener) => listener.close()));
    this.admission.close();
    if (this.#connections.size === 0) return;
    await new Promise<void>((resolve) => {
      this.#onAllClosed = resolve;
      const timer = this.#options.timers.after(timeoutMs, () => {
        for (const connection of [...this.#connections.keys()]) connection.destroy();
      });
      for (const connection of [...this.#connections.keys()]) connection.stop();
      const finish = resolve;
      this.#onAllClosed = () => {
        timer.cancel();
        finish();
      };
      if (this.#connections.size === 0) this.#onAllClosed();
    });
  }

  get isSuspended(): boolean {
    return this.#isSuspended;
  }

  /** While suspended, all client connections are closed. */
  suspend(isSuspended: boolean): void {
    this.#isSuspended = isSuspended;
    if (!isSuspended) return;
    for (const connection of [...this.#connections.keys()]) {
      connection.close("This broker's users and ACLs may be stale (authorizer.stale.max.ms)");
    }
  }

  /** Runs every second, and immediately when a user is deleted. */
  closeExpiredConnections(): void {
    const { clock } = this.#options.environment;
    const nowMs = clock.monotonicMs();
    const wallMs = clock.wallMs();
    for (const [connection, { certificate }] of [...this.#connections]) {
      const reason = connection.reasonToClose(nowMs);
      if (reason !== undefined) connection.close(reason);
      // Finish requests in flight. The client can reconnect with a valid certificate.
      else if (certificate !== undefined && certificate.expiresMs <= wallMs) connection.stop();
    }
  }

  dropQueuedRequests(openedBeforeMs: number): void {
    for (const connection of this.#connections.keys())
      if (connection.openedMs < openedBeforeMs) connection.dropQueuedRequests();
  }

  #serve(
    visitor: IncomingConnection,
    address: ClientAddress,
    environment: ConnectionEnvironment,
  ): ClientConnection | undefined {
    const { socket } = visitor;
    if (this.#isSuspended) {
      socket.destroy();
      return undefined;
    }
    const principal = principalOf(socket, address);
    if (principal === undefined) {
      const { subject } = socket.certificate!;
      const fields = { client: socket.remoteAddress, subject };
      environment.log.warn(
        fields,
        'Rejecting a client whose certificate matches no rule in ssl.principal.mapping.rules',
      );
      socket.destroy();
      return undefined;
    }
    environment.observer.connectionOpened();
    const forget = (closed: ClientConnection): void => {
      environment.observer.connectionClosed();
      this.#connections.delete(closed);
      this.admission.leave(visitor);
      if (this.#connections.size === 0) this.#onAllClosed?.();
    };
    const connection = new ClientConnection(this.#nextConnectionId++, socket, environment, forget, principal);
    connection.onIdentified = () => this.admission.slots.identified(visitor);
    this.#connections.set(connection, socket);
    if (principal !== ANONYMOUS) this.#options.onCertified?.(connection);
    return connection;
  }

  #scheduleSweep(): void {
    this.#sweepTimer = onSharedTimer(this.#options.timers, SWEEP_INTERVAL_MS, () => {
      this.#sweep();
      this.#scheduleSweep();
    });
  }

  #sweep(): void {
    const { clock, requestMemory } = this.#options.environment;
    this.closeExpiredConnections();
    this.#limitExemptConnections(clock.monotonicMs());
    this.admission.sweep(clock.monotonicMs());
    this.#sweepsWithoutMemory = requestMemory.isExhausted ? this.#sweepsWithoutMemory + 1 : 0;
    if (this.#sweepsWithoutMemory >= SWEEPS_WITHOUT_MEMORY_MAX) this.#closeLargestUnfinished();
  }

  /** The connections that are still open only because they are exempt from connections.max.idle.ms. */
  #exemptConnections(nowMs: number): Set<ClientConnection> {
    const { idleMs } = this.#options.environment.limits;
    const all = [...this.#connections.keys()];
    return new Set(all.filter(({ mayIdle, idleSinceMs = nowMs }) => mayIdle && nowMs - idleSinceMs > idleMs));
  }

  #limitExemptConnections(nowMs: number): void {
    if (this.#connections.size <= this.#exemptMax) return;
    const exempt = this.#exemptConnections(nowMs);
    if (exempt.size <= this.#exemptMax) return;
    const ranking = new ConnectionRanking(exempt, nowMs);
    for (let count = exempt.size; count > this.#exemptMax; count--) {
      const connection = ranking.takeIdle();
      if (connection === undefined) return;
      this.#idleMeter.evicted();
      connection.close('The connection was idle (connections.max.idle.ms)');
    }
  }

  /** Frees the memory of clients that stopped sending in the middle of a request. */
  #closeLargestUnfinished(): void {
    let largest: ClientConnection | undefined;
    for (const connection of this.#connections.keys()) {
      if (connection.pendingBytes > (largest?.pendingBytes ?? 0)) largest = connection;
    }
    largest?.close('Request memory is exhausted, and this client has the largest incomplete request');
  }
}

/** Returns undefined if the certificate maps to no user. */
function principalOf({ certificate }: Socket, { userOf }: ClientAddress): Principal | undefined {
  if (certificate === undefined || userOf === undefined) return ANONYMOUS;
  const user = userOf(certificate.subject);
  return user === undefined ? undefined : `User:${user}`;
}
