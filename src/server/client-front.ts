/** What clients see of a broker: who gets in, which handler answers, and what is limited and counted on the way. */

import type { ServedCommand } from '../admin-api/serve.ts';
import type { ClusterServices } from '../broker/cluster/cluster-services.ts';
import type { BrokerConfig } from '../broker/config/broker-config.ts';
import { Gateway } from '../broker/gateway/gateway.ts';
import { GatewayMetrics } from '../broker/gateway/gateway-metrics.ts';
import { commandHandlers } from '../broker/handlers/command-handlers.ts';
import { findCoordinatorHandler } from '../broker/handlers/find-coordinator.ts';
import type { HandlerServices, RecordCounters } from '../broker/handlers/handler-services.ts';
import { createHandlers } from '../broker/handlers/handlers.ts';
import { DenialMetrics } from '../broker/metrics/denial-metrics.ts';
import { LoginMetrics } from '../broker/metrics/login-metrics.ts';
import { RequestMetrics } from '../broker/metrics/request-metrics.ts';
import { arrivalLimits, clientAddress } from '../broker/network/client-address.ts';
import { ClientListener } from '../broker/network/client-listener.ts';
import { MemoryBudget } from '../broker/network/memory-budget.ts';
import { RateLimitedLog } from '../broker/network/rate-limited-log.ts';
import type { ReadKeySet } from '../broker/network/sasl-servers.ts';
import { SaslServers } from '../broker/network/sasl-servers.ts';
import type { DescriptorShares } from '../broker/replicas/descriptor-shares.ts';
import { AuditLog } from '../broker/security/audit-log.ts';
import type { Authorizer } from '../broker/security/authorizer.ts';
import type { ClientQuotas } from '../broker/security/client-quotas.ts';
import type { GroupCoordinator } from '../modules/groups/group-coordinator.ts';
import { groupHandlers } from '../modules/groups/handlers/group-handlers.ts';
import type { RemoteStorage } from '../modules/remote/remote-storage.ts';
import { transactionHandlers } from '../modules/transactions/handlers/transaction-handlers.ts';
import type { TransactionCoordinator } from '../modules/transactions/transaction-coordinator.ts';
import type { ForwardChannel } from '../raft/forward-channel.ts';
import type { RaftGroups } from '../raft/raft-group.ts';
import type { Environment } from '../std/environment.ts';
import { Histogram } from '../std/histogram.ts';
import type { Log } from '../std/log.ts';
import type { Network } from '../std/network.ts';

const CLOSE_TIMEOUT_MS = 1_000;

export interface ClientFrontOptions {
  readonly config: BrokerConfig;
  readonly machine: Environment & {
    readonly network: Network;
    readonly log: Log;
    readonly auditLog?: Log | undefined;
    readonly descriptors?: DescriptorShares;
    readonly readKeySet?: ReadKeySet;
  };
  readonly onFailure: (error: unknown) => void;
}

/** What requests are answered with. */
export interface ServedParts {
  readonly services: ClusterServices;
  readonly raft: RaftGroups;
  readonly forwarding: ForwardChannel;
  readonly isDiskWorking: () => boolean;
  readonly authorizer: Authorizer;
  readonly quotas: ClientQuotas;
  readonly coordinator: GroupCoordinator;
  readonly transactions: TransactionCoordinator;
  readonly remote: RemoteStorage | undefined;
  readonly commands: readonly ServedCommand[];
}

export class ClientFront {
  readonly requests = new RequestMetrics();
  readonly denials = new DenialMetrics();
  readonly logins: LoginMetrics;
  readonly records: RecordCounters = {
    recordsIn: 0,
    recordBytesIn: 0,
    recordBytesOut: 0,
    fetchDurationMs: new Histogram(),
  };
  readonly requestMemory: MemoryBudget;
  readonly responseMemory: MemoryBudget;
  readonly forwardedMemory: MemoryBudget;
  readonly gatewayMetrics = new GatewayMetrics();
  readonly #options: ClientFrontOptions;
  readonly #audit: AuditLog;
  #listener: ClientListener | undefined;
  #gateway: Gateway | undefined;
  #sasl: SaslServers | undefined;
  /** Undefined: users are as the broker started with them. */
  #reloadedUsers: BrokerConfig | undefined;

  constructor(options: ClientFrontOptions) {
    const { config, machine } = options;
    this.#options = options;
    this.#audit = new AuditLog(machine.auditLog ?? machine.log, machine.clock, machine.timers);
    this.logins = new LoginMetrics(this.#audit);
    this.requestMemory = new MemoryBudget(config['queued.max.request.bytes']);
    this.responseMemory = new MemoryBudget(config['fetch.max.buffered.bytes']);
    this.forwardedMemory = new MemoryBudget(config['queued.max.request.bytes']);
  }

  /** Undefined before {@link prepare}. */
  get listener(): ClientListener | undefined {
    return this.#listener;
  }

  /** Undefined before {@link prepare}. */
  get gateway(): Gateway | undefined {
    return this.#gateway;
  }

  /** The listener that {@link ClientListener.open} lets clients in by. */
  prepare(parts: ServedParts): ClientListener {
    const listener = this.#createListener(parts);
    this.#listener = listener;
    const cluster = parts.services.controller;
    let { credentials } = cluster.image.security;
    cluster.onImageChanged(({ security }) => {
      if (security.credentials !== credentials) listener.closeWhoMayNotStay();
      ({ credentials } = security);
    });
    return listener;
  }

  /** The configuration was read again: users in it come and go. */
  reloadUsers(config: BrokerConfig): void {
    this.#reloadedUsers = config;
    this.#sasl?.reloadUsers(config);
    this.#listener?.closeWhoMayNotStay();
  }

  async close(): Promise<void> {
    await this.#listener?.close(CLOSE_TIMEOUT_MS);
    this.#gateway?.stop();
    this.#audit.flush();
  }

  #createListener(parts: ServedParts): ClientListener {
    const { config, machine, onFailure } = this.#options;
    const { clock, timers, random, log, network, disk } = machine;
    const { services, raft, authorizer, quotas, coordinator, transactions, remote } = parts;
    const cluster = services.controller;
    const sasl = new SaslServers({
      config,
      users: () => cluster.image.security,
      clock,
      timers,
      random,
      observer: this.logins,
      log,
      readKeySet: machine.readKeySet,
    });
    if (this.#reloadedUsers !== undefined) sasl.reloadUsers(this.#reloadedUsers);
    this.#sasl = sasl;
    const handlerServices: HandlerServices = {
      cluster: services.controller,
      raft,
      elections: services.elections,
      config,
      clock,
      timers,
      records: this.records,
      audit: this.#audit,
      log,
      responseMemory: this.responseMemory,
      recordRefusal: () => remote?.ownership.refusal,
      space: () => disk.space(),
    };
    this.#gateway = new Gateway(handlerServices, {
      channel: parts.forwarding,
      random,
      metrics: this.gatewayMetrics,
      forwardedMemory: this.forwardedMemory,
      isDiskWorking: parts.isDiskWorking,
      onFailure,
    });
    const handlers = createHandlers(handlerServices, this.#gateway.handlers);
    handlers.add(findCoordinatorHandler([coordinator, transactions]));
    for (const handler of groupHandlers(coordinator, this.#audit)) handlers.add(handler);
    for (const handler of transactionHandlers({ transactions, groups: coordinator, cluster })) handlers.add(handler);
    for (const handler of commandHandlers(parts.commands, handlerServices)) handlers.add(handler);
    return new ClientListener({
      network,
      timers,
      addresses: config.listeners.map((listener) => clientAddress(config, listener, sasl.of(listener.name))),
      limits: arrivalLimits(config, machine.descriptors?.clientConnections),
      onCertified: (client) => this.#audit.certified(client),
      environment: {
        handlers,
        requestMemory: this.requestMemory,
        responseMemory: this.responseMemory,
        limits: {
          frameBytesMax: config['socket.request.max.bytes'],
          inFlightRequestsMax: config['connection.max.in.flight.requests'],
          inFlightBytesMax: config['connection.max.in.flight.bytes'],
          bufferedResponseBytesMax: config['connection.max.buffered.response.bytes'],
          idleMs: config['connections.max.idle.ms'],
        },
        clock,
        log: new RateLimitedLog(log, clock),
        observer: this.requests,
        timers,
        quotas,
        authorizer,
        onDenied: (denial) => {
          this.denials.denied(denial);
          this.#audit.denied(denial);
        },
        onFailure,
      },
    });
  }
}
