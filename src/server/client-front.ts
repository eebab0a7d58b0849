/** What clients see of a broker: who gets in, which handler answers, and what is limited and counted on the way. */

import type { Cluster } from '../broker/cluster/cluster.ts';
import type { ClusterServices } from '../broker/cluster/cluster-services.ts';
import type { BrokerConfig } from '../broker/config/broker-config.ts';
import type { Coordinator } from '../broker/coordinator/coordinator.ts';
import { Gateway } from '../broker/gateway/gateway.ts';
import { GatewayMetrics } from '../broker/gateway/gateway-metrics.ts';
import { FetchSessions } from '../broker/handlers/fetch/fetch-sessions.ts';
import { type HandlerServices, RecordCounters } from '../broker/handlers/handler-services.ts';
import { createHandlers } from '../broker/handlers/handlers.ts';
import { HttpClients, type HttpListenerRules, type Identified } from '../broker/http/http-clients.ts';
import { DenialMetrics } from '../broker/metrics/denial-metrics.ts';
import { LoginMetrics } from '../broker/metrics/login-metrics.ts';
import { RequestMetrics } from '../broker/metrics/request-metrics.ts';
import type { ModuleParts } from '../broker/module.ts';
import { admissionLimits, clientAddress } from '../broker/network/client-address.ts';
import { ClientListener } from '../broker/network/client-listener.ts';
import type { AnyHandler, HandlerTable } from '../broker/network/dispatch.ts';
import { MemoryBudget } from '../broker/network/memory-budget.ts';
import { RateLimitedLog } from '../broker/network/rate-limited-log.ts';
import { SaslServers } from '../broker/network/sasl-servers.ts';
import { StartGate } from '../broker/network/start-gate.ts';
import type { PauseFence } from '../broker/recovery/pause-fence.ts';
import { AclWait } from '../broker/security/acl-wait.ts';
import { AuditLog } from '../broker/security/audit-log.ts';
import type { Authorizer } from '../broker/security/authorizer.ts';
import type { ClientQuotas } from '../broker/security/client-quotas.ts';
import type { Denial } from '../broker/security/denial.ts';
import { ApiKey } from '../kafka-protocol/api-keys.ts';
import type { RaftDriver } from '../raft/driver/raft-driver.ts';
import type { HttpRequest } from '../std/http.ts';
import type { BrokerMachine } from './broker-machine.ts';

const CLOSE_TIMEOUT_MS = 1_000;

export interface ClientFrontOptions {
  readonly config: BrokerConfig;
  readonly machine: BrokerMachine;
  readonly onFailure: (error: unknown) => void;
}

interface ServedCore {
  readonly services: ClusterServices;
  readonly driver: RaftDriver;
  readonly fence: PauseFence;
  readonly authorizer: Authorizer;
  readonly quotas: ClientQuotas;
  readonly coordinators: readonly Coordinator[];
}

export class ClientFront {
  readonly requests = new RequestMetrics();
  readonly denials = new DenialMetrics();
  readonly logins: LoginMetrics;
  readonly gate = new StartGate();
  readonly records = new RecordCounters();
  readonly fetchSessions: FetchSessions;
  readonly requestMemory: MemoryBudget;
  readonly responseMemory: MemoryBudget;
  readonly forwardedMemory: MemoryBudget;
  readonly gatewayMetrics: GatewayMetrics;
  readonly #options: ClientFrontOptions;
  readonly audit: AuditLog;
  #listener: ClientListener | undefined;
  #gateway: Gateway | undefined;
  #sasl: SaslServers | undefined;
  #httpClients: HttpClients | undefined;
  /** Undefined: users are as the broker started with them. */
  #reloadedUsers: BrokerConfig | undefined;

  constructor(options: ClientFrontOptions) {
    const { config, machine } = options;
    this.#options = options;
    this.gatewayMetrics = new GatewayMetrics(machine.clock);
    this.audit = new AuditLog(machine.auditLog ?? machine.log, machine.clock, machine.timers);
    this.logins = new LoginMetrics(this.audit);
    this.fetchSessions = new FetchSessions(config, machine.clock);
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

  /** Clients can connect once the listener is opened. Until then, more handlers can be added. */
  prepare(core: ServedCore, parts: readonly ModuleParts[]): { listener: ClientListener; handlers: HandlerTable } {
    const sasl = this.#createSasl(core.services.controller);
    const handlers = this.#createHandlers(core, parts);
    const listener = this.#createListener(core, sasl, handlers);
    this.#listener = listener;
    this.#httpClients = new HttpClients({
      config: this.#options.config,
      environment: this.#options.machine,
      credentials: sasl,
      authorizer: core.authorizer,
      observer: this.logins,
      isSuspended: () => listener.isSuspended,
      onDenied: (denial) => this.#denied(denial),
    });
    const cluster = core.services.controller;
    let { credentials } = cluster.image.security;
    cluster.onImageChanged(({ security }) => {
      if (security.credentials !== credentials) listener.closeExpiredConnections();
      ({ credentials } = security);
    });
    return { listener, handlers };
  }

  async identify(request: HttpRequest, rules: HttpListenerRules): Promise<Identified> {
    return this.#httpClients?.identify(request, rules) ?? 'unavailable';
  }

  /** The configuration was read again: users in it come and go. */
  reloadUsers(config: BrokerConfig): void {
    this.#reloadedUsers = config;
    this.#sasl?.reloadUsers(config);
    this.#listener?.closeExpiredConnections();
  }

  async close(): Promise<void> {
    await this.#listener?.close(CLOSE_TIMEOUT_MS);
    this.#gateway?.stop();
    this.audit.flush();
  }

  #denied(denial: Denial): void {
    this.denials.denied(denial);
    this.audit.denied(denial);
  }

  #createSasl(cluster: Cluster): SaslServers {
    const { config, machine } = this.#options;
    const { clock, timers, random, log } = machine;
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
    return sasl;
  }

  #createHandlers({ services, driver: raft, coordinators }: ServedCore, parts: readonly ModuleParts[]): HandlerTable {
    const { config, machine, onFailure } = this.#options;
    const { clock, timers, random, log, disk } = machine;
    const [refuseProduce = () => undefined, ...others] = parts.flatMap((each) => each.refuseProduce ?? []);
    const handlerServices: HandlerServices = {
      cluster: services.controller,
      raft,
      elections: services.elections,
      config,
      clock,
      timers,
      records: this.records,
      fetchSessions: this.fetchSessions,
      audit: this.audit,
      log,
      responseMemory: this.responseMemory,
      recordRefusal: others.reduce((first, next) => () => first() ?? next(), refuseProduce),
      refuseGrowth: parts.find((each) => each.refuseGrowth)?.refuseGrowth,
      space: () => disk.space(),
    };
    const ofModules = parts.flatMap((each) => each.handlers?.(handlerServices) ?? []);
    const ofModule = (apiKey: number): AnyHandler => ofModules.find(({ api }) => api.key === apiKey)!;
    this.#gateway = new Gateway(handlerServices, {
      channel: raft.forwarding,
      coordinators,
      commit: ofModule(ApiKey.OffsetCommit),
      initProducerId: ofModule(ApiKey.InitProducerId),
      random,
      metrics: this.gatewayMetrics,
      forwardedMemory: this.forwardedMemory,
      isStarved: () => raft.degradedBy === 'cpu' || raft.degradedBy === 'network',
      isDiskWorking: () => !raft.diskFull && !(raft.isDiskStalled && raft.degradedBy !== undefined),
      onFailure,
    });
    const handlers = createHandlers(handlerServices, this.#gateway.handlers);
    const replaced = new Set(this.#gateway.handlers.map(({ api }) => api.key));
    for (const handler of ofModules) if (!replaced.has(handler.api.key)) handlers.add(handler);
    if (machine.wrapHandler !== undefined) handlers.wrap(machine.wrapHandler);
    return handlers;
  }

  #createListener(
    { authorizer, quotas, fence }: ServedCore,
    sasl: SaslServers,
    handlers: HandlerTable,
  ): ClientListener {
    const { config, machine, onFailure } = this.#options;
    const { clock, timers, log, network } = machine;
    const aclWait = new AclWait(authorizer, timers);
    return new ClientListener({
      network,
      timers,
      addresses: config.listeners.map((listener) => clientAddress(config, listener, sasl.of(listener.name))),
      limits: admissionLimits(config, machine.descriptors?.clientConnections),
      onCertified: (client) => this.audit.certified(client),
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
        gate: this.gate,
        holdsRequests: (retry) => aclWait.holds(retry),
        holdsResponses: (retry) => fence.holds(retry),
        onDenied: (denial) => this.#denied(denial),
        onFailure,
      },
    });
  }
}
