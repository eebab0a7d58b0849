/** What a running broker reports about itself: metrics, findings, HTTP routes and the responses to doctor. */

import type { Registry } from 'prom-client';
import { DOCTOR } from '../admin-api/doctor.ts';
import type { Finding } from '../admin-api/finding.ts';
import type { ServedCommand } from '../admin-api/serve.ts';
import { serve } from '../admin-api/serve.ts';
import { registeredBrokers } from '../broker/cluster/membership/registered-brokers.ts';
import { HTTP_LISTENER } from '../broker/config/listener.ts';
import { memoryShortage } from '../broker/config/memory-budgets.ts';
import { openListeners } from '../broker/config/open-listeners.ts';
import { eventStream } from '../broker/events/event-stream.ts';
import { raftReport } from '../broker/events/raft-report.ts';
import { findProblems, findProblemsInSteps } from '../broker/findings/find-problems.ts';
import { activityOf, RecentActivity } from '../broker/findings/recent-activity.ts';
import { AdminHttp } from '../broker/http/admin-http.ts';
import { HTTP_CONNECTIONS, HttpMeter } from '../broker/http/http-limits.ts';
import { brokerLoad } from '../broker/metrics/broker-load.ts';
import { createMetricsRegistry } from '../broker/metrics/broker-metrics.ts';
import type { ListenerSources, MetricSources } from '../broker/metrics/metric-sources.ts';
import { scrape } from '../broker/metrics/scrape.ts';
import { sumOf } from '../broker/metrics/sum-of.ts';
import type { ModuleParts } from '../broker/module.ts';
import type { ClientListener } from '../broker/network/client-listener.ts';
import type { MemoryBudget } from '../broker/network/memory-budget.ts';
import { quotaRatesMeter } from '../broker/network/quota-limits.ts';
import { COMMIT_BUCKETS_MS } from '../raft/driver/raft-driver-metrics.ts';
import type { Clock } from '../std/environment.ts';
import type { MemoryPool } from '../std/memory-pool.ts';
import type { Listener } from '../std/network.ts';
import type { Assembly } from './assemble.ts';
import type { ClientFront } from './client-front.ts';
import type { StartContext } from './start-context.ts';

interface Observed extends Assembly {
  readonly parts: readonly ModuleParts[];
  readonly listener: ClientListener;
  readonly http: Listener;
  isServing(): boolean;
}

export interface Observer {
  readonly admin: AdminHttp;
  readonly commands: readonly ServedCommand[];
  stop(): void;
}

export function observeBroker(context: StartContext, observed: Observed): Observer {
  const { config, machine } = context;
  const { driver, partitions, events, membership, services, parts, isServing } = observed;
  const cluster = services.controller;
  const anonymous = openListeners(config).flatMap(({ name, isAnonymous }) => (isAnonymous ? [name] : []));
  const finders = parts.flatMap(({ findings }) => findings ?? []);
  const http = new HttpMeter(HTTP_CONNECTIONS, machine.clock);
  http.watch(observed.http.connections);
  const limits = [
    ...cluster.limits,
    ...context.front.fetchSessions.limits,
    http.meter,
    quotaRatesMeter(observed.quotas, machine.clock),
    ...observed.listener.limits,
    partitions.producerBudget!.meter,
    ...parts.flatMap((each) => each.limits ?? []),
  ];
  const limitFindings = (): Finding[] => limits.flatMap((meter) => meter.finding(cluster.brokerId) ?? []);
  const activity = new RecentActivity(() => activityOf(sources), machine.timers);
  const sources: MetricSources = {
    ...countersOf(context, observed),
    limits,
    listeners: listenerSources(observed, anonymous.length, machine.clock),
    findProblemsInSteps: () => findProblemsInSteps(sources, finders),
    lastMinute: () => activity.lastMinute(),
  };
  activity.start();
  // Built for the first scrape, which a broker in a test never gets.
  let registry: Registry | undefined;
  const metrics = async (): Promise<{ contentType: string; body: string }> => {
    if (registry === undefined) {
      registry = createMetricsRegistry(sources);
      for (const each of parts) each.metrics?.(registry);
    }
    return { contentType: registry.contentType, body: await scrape(registry, machine) };
  };
  const admin = new AdminHttp({
    cluster,
    raft: driver,
    storeId: membership.store.storeId,
    session: membership.store.session,
    // A rolling restart must not continue before this broker can lead.
    isServing: () => isServing() && !driver.isReplaying,
    joinObstacle: () => services.registrar.obstacle,
    scrub: () => partitions.scrubber,
    events: (lastEventId, closed) => eventStream(events, { timers: machine.timers, lastEventId, closed }),
    metrics,
    openListeners: anonymous,
  });
  const commands = [
    serve(DOCTOR.events, ({ after = 0 }) => events.page(after)),
    serve(DOCTOR.raft, () => raftReport(driver, cluster.image, events.state)),
    serve(DOCTOR.problems, () => ({ problems: findProblems(sources, [...finders, limitFindings]) })),
    serve(DOCTOR.status, () => ({
      ...admin.status(),
      brokers: registeredBrokers(cluster, driver),
      load: brokerLoad(sources.process(), sources.walFlush, config['disk.free.min.bytes']),
    })),
  ];
  return { admin, commands, stop: () => activity.stop() };
}

export function memoryPools(
  front: ClientFront,
  { driver, partitions: { tail, recompressor }, wal: { entryCache }, modules }: Assembly,
): MemoryPool[] {
  const { proposedBytes, receivedBytes, config } = driver;
  return [
    { name: 'requests', ...usageOf(front.requestMemory) },
    { name: 'responses', ...usageOf(front.responseMemory) },
    { name: 'forwarded', ...usageOf(front.forwardedMemory) },
    recompressor.pool,
    { name: 'sessions', ...usageOf(front.fetchSessions.memory) },
    { name: 'proposed', usedBytes: proposedBytes, limitBytes: config.brokerProposedBytesMax },
    { name: 'received', usedBytes: receivedBytes, limitBytes: config.brokerReceivedBytesMax },
    { name: 'tail', usedBytes: tail.usedBytes, limitBytes: tail.budgetBytes },
    { name: 'entries', usedBytes: entryCache.bytes, limitBytes: entryCache.budgetBytes },
    ...modules.flatMap((module) => module.memoryPools?.() ?? []),
  ];
}

function countersOf(
  { config, front, processSources }: StartContext,
  assembly: Assembly,
): Omit<MetricSources, 'limits' | 'listeners' | 'findProblemsInSteps' | 'lastMinute'> {
  const { driver, partitions, services, quotas, time } = assembly;
  const wal = assembly.wal.stats;
  return {
    ...processSources,
    requests: front.requests,
    logins: front.logins,
    denials: front.denials,
    quotas,
    records: front.records,
    fetchSessions: front.fetchSessions,
    gateway: front.gatewayMetrics,
    cluster: services.controller,
    raft: driver,
    driver: driver.metrics,
    plaintextLinks: () =>
      sumOf(driver.peers.values(), ({ link }) => (link === undefined || link.isEncrypted === true ? 0 : 1)),
    commitBoundsMs: COMMIT_BUCKETS_MS,
    wal,
    walFlush: wal.flushDurationMs,
    walBatch: wal.flushSizeBytes,
    memoryPools: () => memoryPools(front, assembly),
    isDiskFull: (broker) => driver.isDiskFullOn(broker),
    scrub: () => partitions.scrubber,
    memoryShortage: memoryShortage(config),
    blockedRetention: () => partitions.blockedRetention(),
    degradedBy: () => driver.degradedBy,
    isDiskStalled: () => driver.isDiskStalled,
    cleaner: () => partitions.cleaner,
    collector: partitions.collector,
    producerBudget: partitions.producerBudget,
    recompressor: partitions.recompressor,
    fileValues: config.fileValues,
    replacedReplicas: () => services.replacement.replaced,
    quarantinedReplicas: () => driver.damagedReplicas().length,
    time,
  };
}

function listenerSources({ listener, http, parts }: Observed, openCount: number, clock: Clock): ListenerSources {
  return {
    get certificates() {
      const ofClients = [listener, ...parts].flatMap((each) => [...(each.certificates?.() ?? [])]);
      const { certificate } = http;
      return certificate === undefined ? ofClients : [...ofClients, { listener: HTTP_LISTENER, certificate }];
    },
    admission: listener.admission,
    openCount,
    wallMs: () => clock.wallMs(),
  };
}

function usageOf({ usedBytes, limitBytes }: MemoryBudget): { usedBytes: number; limitBytes: number } {
  return { usedBytes, limitBytes };
}
