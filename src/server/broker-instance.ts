/**
 * One broker on the machine that it is given. This file is the order in which its parts start and stop.
 *
 * Start: HTTP → data directory → Raft port and WAL → cluster identity → replicas and links → modules → Kafka listener.
 * HTTP comes first, so that an operator can see what a starting broker waits for.
 * Stop: background work → leadership transfers → clients → checkpoints → links → WAL → HTTP.
 */

import type { BrokerConfig } from '../broker/config/broker-config.ts';
import { commandHandlers } from '../broker/handlers/command-handlers.ts';
import { readinessReply } from '../broker/http/admin-http.ts';
import { httpAddress, rejectUnauthenticated } from '../broker/http/http-access.ts';
import { ownNamesOf, refuseHttpRequest } from '../broker/http/refuse-http-request.ts';
import { createProcessRegistry } from '../broker/metrics/broker-metrics.ts';
import { EventLoopMonitor } from '../broker/metrics/event-loop-monitor.ts';
import type { ProcessSources } from '../broker/metrics/metric-sources.ts';
import type { ModuleParts } from '../broker/module.ts';
import type { LogCleaner } from '../broker/partition/compaction/log-cleaner.ts';
import { RetryingDisk } from '../broker/replicas/retrying-disk.ts';
import { SpaceWatcher } from '../broker/replicas/space-watcher.ts';
import type { RaftDriver } from '../raft/driver/raft-driver.ts';
import type { HttpReply, HttpRequest } from '../std/http.ts';
import type { MemoryPool } from '../std/memory-pool.ts';
import type { Listener } from '../std/network.ts';
import type { Assembly } from './assemble.ts';
import { assemble } from './assemble.ts';
import type { BrokerMachine } from './broker-machine.ts';
import { ClientFront } from './client-front.ts';
import { admitClientsOnceCaughtUp, suspendWhileStale, untilMetadataIsCurrent } from './current-metadata.ts';
import { Membership } from './membership.ts';
import type { Observer } from './observe-broker.ts';
import { memoryPools, observeBroker } from './observe-broker.ts';
import { Shutdown } from './shutdown.ts';
import type { StartContext } from './start-context.ts';
import { takePart } from './take-part.ts';
import { WalVolume } from './wal-volume.ts';

/** How long a stopping broker waits to hear from its successors, whom its clients will ask for. */
const SUCCESSOR_WAIT_MS = 1_000;

export class BrokerInstance {
  readonly #context: StartContext;
  readonly #eventLoop: EventLoopMonitor;
  #membership: Membership | undefined;
  #assembly: Assembly | undefined;
  #observer: Observer | undefined;

  /** `fail` is called when the broker cannot continue, and its process has to end without a graceful stop. */
  constructor(config: BrokerConfig, given: BrokerMachine, fail: (error: unknown) => void) {
    const { clock, timers, log, disk: rawDisk } = given;
    const machine = { ...given, disk: new RetryingDisk(rawDisk, timers, log) };
    const front = new ClientFront({ config, machine, onFailure: fail });
    this.#eventLoop = new EventLoopMonitor(clock, timers);
    const isDiskFull = (): boolean => space.refusesProduce || walVolume?.space.refusesProduce === true;
    const onSpaceChange = (): void => {
      if (this.#assembly !== undefined) this.#assembly.driver.diskFull = isDiskFull();
    };
    const directory = given.walDirectory;
    const walVolume = directory && new WalVolume({ config, machine: given, directory, onSpaceChange, fail });
    const space = new SpaceWatcher({
      disk: rawDisk,
      timers,
      log,
      freeMinBytes: config['disk.free.min.bytes'],
      reserveBytes: config['disk.reserve.bytes'],
      isWriteWaiting: () => machine.disk.isWaiting,
      intervalMs: config['disk.check.interval.ms'],
      onChange: (refusesProduce) => {
        onSpaceChange();
        if (refusesProduce) this.#assembly?.partitions.makeRoom();
      },
      onFailure: fail,
    });
    const processSources: ProcessSources = {
      process: () => ({ ...machine.processFacts(), eventLoopDelayMs: this.#eventLoop.delayMs }),
      disk: () => space,
      walDisk: () => walVolume?.facts,
      isReady: () => this.reasonNotReady() === undefined,
    };
    const shutdown = new Shutdown();
    this.#context = { config, machine, rawDisk, space, walVolume, isDiskFull, front, processSources, shutdown, fail };
  }

  /** For tests that watch several brokers. */
  get assembly(): Assembly | undefined {
    return this.#assembly;
  }

  get driver(): RaftDriver | undefined {
    return this.#assembly?.driver;
  }

  get cleaner(): LogCleaner | undefined {
    return this.#assembly?.partitions.cleaner;
  }

  memoryPools(): MemoryPool[] {
    return this.#assembly === undefined ? [] : memoryPools(this.#context.front, this.#assembly);
  }

  get kafkaPort(): number {
    const { front, config } = this.#context;
    return front.listener?.port ?? config.listeners[0]!.port;
  }

  /** Resolves when clients can connect. A new cluster first waits for its other voters. */
  async start(): Promise<void> {
    const context = this.#context;
    const { config, machine, space, walVolume, shutdown } = context;
    this.#eventLoop.start();
    shutdown.defer(() => this.#eventLoop.stop());
    shutdown.defer(() => this.#observer?.stop());
    shutdown.defer(() => space.stop());
    if (walVolume !== undefined) shutdown.defer(() => walVolume.space.stop());
    const http = await machine.http.listen(httpAddress(config), (request) => this.#answerHttp(request));
    shutdown.defer(() => http.close());
    if (walVolume !== undefined) await walVolume.start();
    await space.start();
    this.#membership = await Membership.open(context);
    const assembly = assemble(context, await this.#membership.join());
    this.#assembly = assembly;
    assembly.fence.start();
    shutdown.defer(() => assembly.fence.stop());
    shutdown.defer(() => this.#leave(assembly));
    const parts = await takePart(context, assembly);
    await untilMetadataIsCurrent(context, assembly);
    if (!shutdown.hasBegun) await this.#serve(assembly, parts, http);
  }

  /** Undefined if the broker is ready. */
  reasonNotReady(): string | undefined {
    if (this.#observer !== undefined) return this.#observer.admin.reasonNotReady();
    return this.#membership?.formation.obstacle ?? 'The broker is starting';
  }

  /** Applies the PLAIN users of a configuration that was read again. */
  reloadUsers(config: BrokerConfig): void {
    this.#context.front.reloadUsers(config);
  }

  /** A graceful stop: accepted requests get their responses, and the next start has nothing to replay. */
  stop(): Promise<void> {
    this.#context.front.gateway?.resign();
    return this.#context.shutdown.run();
  }

  async #serve(assembly: Assembly, parts: readonly ModuleParts[], http: Listener): Promise<void> {
    const context = this.#context;
    const { machine, front, shutdown } = context;
    const { services, coordinators } = assembly;
    let isOpen = false;
    const { listener, handlers } = front.prepare(assembly, parts);
    const isServing = (): boolean => isOpen && !shutdown.hasBegun;
    this.#observer = observeBroker(context, { ...assembly, parts, listener, http, isServing });
    const commands = [this.#observer, ...parts].flatMap((each) => each.commands ?? []);
    for (const handler of commandHandlers(commands, { audit: front.audit, timers: machine.timers }))
      handlers.add(handler);
    for (const each of parts) await each.beforeServing?.();
    await listener.open();
    if (!shutdown.hasBegun) front.gateway?.start();
    admitClientsOnceCaughtUp(context, services.controller);
    suspendWhileStale(context, services.controller, listener);
    for (const coordinator of coordinators) {
      coordinator.start();
      shutdown.first(() => coordinator.stop());
    }
    isOpen = true;
  }

  async #leave({ services, partitions, driver, copier, deletions }: Assembly): Promise<void> {
    const { config, machine, walVolume, front } = this.#context;
    services.stop();
    partitions.stop();
    await services.controller.routes.resign();
    await driver.transferAll(config['shutdown.transfer.timeout.ms']);
    await services.controller.awaitElections(SUCCESSOR_WAIT_MS);
    await services.controller.routes.depart();
    await front.close();
    services.close();
    // The next start writes any checkpoint that finds no space now.
    machine.disk.giveUp();
    walVolume?.disk.giveUp();
    await copier.closeDriver();
    await deletions.write();
  }

  async #answerHttp(request: HttpRequest): Promise<HttpReply> {
    const { config, machine, processSources } = this.#context;
    const refusal = refuseHttpRequest(request, ownNamesOf(config)) ?? rejectUnauthenticated(request, config);
    if (refusal !== undefined) return refusal;
    const { path } = request;
    if (path === '/readyz/host') return readinessReply(await (machine.reasonHostNotReady?.() ?? this.reasonNotReady()));
    if (this.#observer !== undefined) return this.#observer.admin.answer(path, request.lastEventId);
    if (path === '/healthz') return { status: 200, contentType: 'text/plain', body: 'ok\n' };
    if (path === '/metrics') {
      const registry = createProcessRegistry(processSources);
      return { status: 200, contentType: registry.contentType, body: await registry.metrics() };
    }
    return readinessReply(this.reasonNotReady());
  }
}
