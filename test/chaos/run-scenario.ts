/** One run: start, load, faults, heal, read everything, judge, report. */

import { copyFileSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { SeededRandom } from '../../src/std/seeded-random.ts';
import type { Capabilities } from './capabilities.ts';
import { checkHistory, type Verdict } from './checker/check-history.ts';
import { finalRecords } from './checker/check-tables.ts';
import { compareReplicas, type ReplicaComparison } from './checker/compare-replicas.ts';
import { ClientNetwork, pause } from './clients/network.ts';
import { RACK } from './clients/reader.ts';
import { ChaosCluster, type ChaosClusterOptions } from './cluster/chaos-cluster.ts';
import { HostCluster } from './cluster/host-cluster.ts';
import { Mark, type Polled, pairOperations } from './history/history.ts';
import { Recorder } from './history/recorder.ts';
import { BUCKET, type BucketServer, bucketServer } from './lake/bucket-server.ts';
import { ChaosLake, EXPORTED } from './lake/chaos-lake.ts';
import { type FaultRecord, NemesisContext } from './nemesis/nemesis.ts';
import { describeErrors } from './report/describe-kafkajs.ts';
import { draw, type Picture } from './report/draw.ts';
import { type Measurement, measure, quantile, type Stall } from './report/measure.ts';
import { type Activity, checkProgress, findPauses, longestPausesMs } from './report/pauses.ts';
import type { Scenario } from './scenarios.ts';
import { TransactionalTopics } from './workload/transactional-topics.ts';
import { TOPIC, Workload } from './workload/workload.ts';

export interface RunOptions {
  readonly scenario: Scenario;
  readonly seconds: number;
  readonly seed: number;
  /** Where the report goes. */
  readonly outDirectory: string;
  /** Data of the brokers. */
  readonly workDirectory: string;
  /** On a memory file system. */
  readonly chaosDirectory: string;
  readonly port: number;
  readonly capabilities: Capabilities;
  /** cluster.sh of what is tested. */
  readonly program: string;
  readonly say: (line: string) => void;
}

export interface RunResult {
  readonly scenario: string;
  readonly seed: number;
  readonly seconds: number;
  readonly nodes: number;
  readonly verdict: Verdict;
  /** Empty if all guarantees held. */
  readonly failures: readonly string[];
  /** Why the run is inconclusive, if it is. */
  readonly invalid: readonly string[];
  readonly faults: readonly FaultRecord[];
  readonly longestGapMs: number;
  readonly longestPausesMs: Readonly<Record<Activity, number>>;
  readonly recoveriesMs: readonly number[];
  readonly recoveryP50Ms: number | null;
  readonly recoveryP99Ms: number | null;
  readonly latencyP50Ms: number;
  readonly latencyP99Ms: number;
  /** The longest stall of the harness itself. Gaps and recovery times exclude stalls. */
  readonly harnessStallMs: number;
  readonly phasesMs: Readonly<Record<string, number>>;
  readonly notes: readonly string[];
  /** Bytes of partition files that were found equal on several brokers after the run. */
  readonly comparedReplicaBytes: number;
  /** Distinct messages of warnings and errors in brokers' logs, with counts. */
  readonly logs: Readonly<Record<string, number>>;
  readonly capabilities: Capabilities;
}

const PARTITIONS = 4;
const WARM_UP_MS = 1_000;
const AFTER_MS = 2_000;
const READY_TIMEOUT_MS = 60_000;
const FINAL_READ_TIMEOUT_MS = 60_000;
const EXPORT_TIMEOUT_MS = 60_000;
/** After the brokers' HTTP ports. */
const LAKE_PORT_OFFSET = 290;
/** A run with fewer acknowledgements a second proves little. */
const ACKNOWLEDGED_PER_SECOND_MIN = 20;
const WATCH_MS = 50;
/** A timer this late means that the harness stalled. Shorter delays are normal on a busy machine. */
const STALL_MIN_MS = 250;
const STALL_NOTED_MS = 500;
const INTERRUPTS = ['SIGINT', 'SIGTERM'] as const;
const LOG_MESSAGES_MAX = 30;

export async function runScenario(options: RunOptions): Promise<RunResult> {
  const { scenario, seed, outDirectory, say } = options;
  mkdirSync(outDirectory, { recursive: true });
  const nodes = scenario.nodes ?? 3;
  const lake =
    scenario.lake === undefined
      ? undefined
      : await ChaosLake.open(scenario.lake, {
          directory: outDirectory,
          port: options.port + LAKE_PORT_OFFSET,
          capabilities: options.capabilities,
        });
  const tier = scenario.isTiered === true ? await openTier(options) : undefined;
  const cluster = await createCluster(scenario, {
    directory: options.workDirectory,
    chaosDirectory: options.chaosDirectory,
    port: options.port,
    nodes,
    properties: {
      'group.initial.rebalance.delay.ms': '100',
      'broker.rack': RACK,
      ...(scenario.transactional ? {} : { 'transaction.state.log.num.partitions': '3' }),
      ...lake?.properties,
      ...tier?.properties,
      ...scenario.properties,
    },
    seed,
    shim: scenario.shim === true ? options.capabilities.shim : undefined,
    journal: scenario.journal ?? false,
    brokerLinks: scenario.brokerLinks ?? false,
    clientLinks: scenario.clientLinks ?? false,
    program: options.program,
    ...(scenario.packets === true && options.capabilities.cable !== undefined
      ? { cable: options.capabilities.cable }
      : {}),
    ...(scenario.heapMegabytes === undefined ? {} : { heapMegabytes: scenario.heapMegabytes }),
  });
  const phases = new Phases();
  const recorder = new Recorder(join(outDirectory, 'history.jsonl'));
  const random = new SeededRandom(seed);
  const failures: string[] = [];
  let context: NemesisContext | undefined;
  // Brokers are detached processes: they would outlive a harness that is interrupted.
  const interrupted = (): void => void cluster.kill(...cluster.ids).then(() => process.exit(130));
  for (const signal of INTERRUPTS) process.on(signal, interrupted);
  let healedAtSeconds: number | undefined;
  let loadEnd = 0;
  const stalls: Stall[] = [];
  try {
    await cluster.wipe().catch(() => undefined);
    await cluster.start();
    phases.ended('start');
    const workload = new Workload({
      network: new ClientNetwork(cluster.endpoints, (endpoint) => cluster.route(endpoint)),
      recorder,
      seed: random.uint32(),
      replicationFactor: 3,
      partitions: PARTITIONS,
      stepsPerSecond: scenario.transactional ? 5 : 15,
      kafkajsSendsPerSecond: scenario.isKafkajsBusy ? 15 : 1.5,
      requestTimeoutMs: scenario.hasPatientClients ? 10_000 : 2_000,
      sessionTimeoutMs: scenario.hasPatientClients ? 30_000 : 6_000,
      commitsOnce: scenario.commitsOnce ?? false,
      usesSocketFactory: scenario.usesSocketFactory ?? false,
      hasLargeRecords: scenario.hasLargeRecords ?? false,
      readsAgain: tier !== undefined,
      ...(lake === undefined ? {} : { topicConfigs: EXPORTED }),
      ...(tier === undefined ? {} : { topicConfigs: TIERED }),
    });
    await workload.start();
    const network = new ClientNetwork(cluster.endpoints);
    const transactional =
      scenario.transactional && new TransactionalTopics({ network, recorder, random: random.fork() });
    await transactional?.start();
    await pause(WARM_UP_MS);
    phases.ended('load');
    say(`load runs, faults begin`);
    context = new NemesisContext({
      cluster,
      network,
      recorder,
      random: random.fork(),
      durationMs: options.seconds * 1000,
      consumerAllowanceMs: scenario.consumerAllowanceMs ?? 0,
      transactional,
      kafkajs: workload.kafkajs,
      lakeServer: lake?.server ?? tier?.server,
      ...(scenario.churn === true ? { churn: workload.churn(random.fork()) } : {}),
      ...(scenario.shrinking === true ? { shrinking: workload.shrinking(random.fork()) } : {}),
    });
    const watcher = watch(cluster, recorder, failures, stalls);
    try {
      await scenario.act(context);
    } catch (error) {
      failures.push(`The nemesis failed: ${(error as Error).message}`);
    }
    phases.ended('faults');
    failures.push(...context.failures);
    say('healing');
    try {
      await cluster.heal();
      if (!(await context.awaitReady(READY_TIMEOUT_MS))) {
        const reasons = await context.reasonsNotReady();
        failures.push(`Not ready ${READY_TIMEOUT_MS / 1000} s after everything was healed: ${reasons}`);
      }
    } catch (error) {
      failures.push(
        `Healing the cluster failed: ${(error as Error).message.trim()} (${await context.reasonsNotReady()})`,
      );
    }
    healedAtSeconds = recorder.now() / 1e9;
    const [stuck] = await Promise.all([workload.kafkajs.awaitProgress(), pause(AFTER_MS)]);
    for (const name of stuck) failures.push(`The kafkajs producer ${name} got no acknowledgement after healing`);
    watcher.stop();
    loadEnd = recorder.now();
    phases.ended('heal');
    const late = await workload.stop();
    if (late.length > 0) context.notes.push(`Clients that did not end in time: ${late.join(', ')}`);
    const { tallies } = workload.kafkajs;
    (scenario.failsNoSend ? failures : context.notes).push(...describeErrors(tallies, 'failedSends'));
    context.notes.push(...describeErrors(tallies, 'otherErrors'));
    phases.ended('stop clients');
    say('reading everything');
    const unread = await workload.readEverything(FINAL_READ_TIMEOUT_MS);
    if (unread.length > 0)
      failures.push(`Partitions ${unread.join(', ')} could not be read to their end after healing`);
    await workload.kafkajs.readTransactions().catch((error: Error) => failures.push(error.message));
    if (transactional !== undefined) failures.push(...(await transactional.finish()));
    for (const id of cluster.exitedUnexpectedly) failures.push(`Broker ${id} exited unexpectedly after healing`);
    phases.ended('read everything');
    if (tier !== undefined) {
      const bytes = await sumOf(cluster, 'flotilla_remote_fetch_bytes_total');
      context.notes.push(`${Math.round(bytes / 1e3)} kB came from the bucket since the last start of each broker`);
      if (bytes === 0) failures.push('No broker read anything from the bucket');
    }
    if (lake !== undefined) {
      say('reading the table');
      try {
        context.notes.push(await readTable(lake, workload, recorder));
      } catch (error) {
        failures.push(`The table could not be read: ${(error as Error).message}`);
      }
      phases.ended('read the table');
    }
  } catch (error) {
    await cluster.kill(...cluster.ids);
    throw error;
  } finally {
    recorder.close();
    for (const signal of INTERRUPTS) process.off(signal, interrupted);
  }
  let comparison: ReplicaComparison = { comparedBytes: 0, differences: [] };
  try {
    await cluster.stopAll();
    phases.ended('stop brokers');
    comparison = await compareReplicas(
      TOPIC,
      cluster.ids.map((broker) => ({ broker, dataDirectory: cluster.dataDirectory(broker) })),
    );
    failures.push(...comparison.differences);
  } catch (error) {
    failures.push(`Stopping the cluster failed: ${(error as Error).message}`);
  }
  const logs = readLogs(cluster);
  for (const id of cluster.ids) copyFileSync(cluster.logFile(id), join(outDirectory, `broker-${id}.log`));
  await cluster.destroy();
  await (lake?.server ?? tier?.server)?.close();
  const { faults, notes } = context ?? { faults: [], notes: [] as string[] };
  const verdict = checkHistory(recorder.events);
  for (const [kind, count] of Object.entries(verdict.counts)) failures.push(`${count} × ${kind}`);
  if (scenario.transactional) notes.push(describeTransactions(verdict));
  const { lateAnswers } = verdict.statistics;
  if (lateAnswers > 0) notes.push(`kafkajs refetched records that it had already delivered ${lateAnswers} times`);
  const measurement = measure(recorder.events, faults, stalls);
  for (const { key, spans } of measurement.partitions.slice(0, PARTITIONS)) {
    if (healedAtSeconds === undefined || (spans.at(-1)?.to ?? 0) > healedAtSeconds) continue;
    failures.push(`Partition ${key} acknowledged nothing after everything was healed`);
  }
  const pauses = findPauses(recorder.events, [...Array(PARTITIONS).keys()], loadEnd);
  failures.push(...checkProgress(pauses, faults, stalls, scenario.consumerAllowanceMs));
  const harnessStallMs = Math.round(Math.max(0, ...stalls.map(({ from, to }) => (to - from) / 1e6)));
  if (harnessStallMs > STALL_NOTED_MS)
    notes.push(`The harness itself stalled ${stalls.length} times, for up to ${harnessStallMs} ms`);
  phases.ended('check');
  const invalid = judgeValidity(options, verdict, faults);
  const recoveries = [...measurement.recoveriesMs].sort((a, b) => a - b);
  const result: RunResult = {
    scenario: scenario.name,
    seed,
    seconds: options.seconds,
    nodes,
    verdict,
    failures,
    invalid,
    faults,
    longestGapMs: Math.round(measurement.longestGapMs),
    longestPausesMs: longestPausesMs(pauses, stalls),
    recoveriesMs: measurement.recoveriesMs.map(Math.round),
    recoveryP50Ms: recoveries.length === 0 ? null : Math.round(quantile(recoveries, 0.5)),
    recoveryP99Ms: recoveries.length === 0 ? null : Math.round(quantile(recoveries, 0.99)),
    latencyP50Ms: measurement.latencyP50Ms,
    latencyP99Ms: measurement.latencyP99Ms,
    harnessStallMs,
    phasesMs: phases.durationsMs,
    notes,
    comparedReplicaBytes: comparison.comparedBytes,
    logs,
    capabilities: options.capabilities,
  };
  writeReport(options, result, measurement, { brokers: cluster.ids, healedAtSeconds, stalls });
  return result;
}

async function createCluster({ brokersPerHost }: Scenario, options: ChaosClusterOptions): Promise<ChaosCluster> {
  return brokersPerHost === undefined ? ChaosCluster.open(options) : new HostCluster(options, brokersPerHost);
}

const TIERED = { 'remote.storage.enable': 'true', 'local.retention.ms': '1000' } as const;

/** A bucket for tiered storage, and a backup that references its objects. */
async function openTier({ outDirectory, port, capabilities }: RunOptions): Promise<BucketServer> {
  const { server, properties } = bucketServer({
    folder: join(outDirectory, 'buckets'),
    port: port + LAKE_PORT_OFFSET,
    versitygw: capabilities.versitygw!,
  });
  await server.start();
  return {
    server,
    properties: {
      ...properties,
      'remote.storage.url': `s3://${BUCKET}`,
      'remote.log.manager.task.interval.ms': '500',
      'log.retention.check.interval.ms': '500',
      'backup.interval.ms': '2000',
    },
  };
}

/** Sums a metric over all brokers and labels. */
async function sumOf(cluster: ChaosCluster, name: string): Promise<number> {
  const pages = await Promise.all(cluster.ids.map((id) => cluster.http(id, '/metrics')));
  const lines = pages.flatMap((page) => page?.body.split('\n') ?? []).filter((line) => line.startsWith(name));
  return lines.reduce((sum, line) => sum + Number(line.slice(line.lastIndexOf(' '))), 0);
}

/** Records the table's rows in the history. Returns a note for the report. */
async function readTable(lake: ChaosLake, { keys }: Workload, recorder: Recorder): Promise<string> {
  const ends = new Map<number, number>();
  for (const [key, records] of finalRecords(pairOperations(recorder.events))) {
    const { topic, partition } = keys.partitionOf(key);
    if (topic === TOPIC) ends.set(partition, Math.max(-1, ...records.keys()) + 1);
  }
  const rows = await lake.read(TOPIC, ends, EXPORT_TIMEOUT_MS);
  const byKey: Record<number, Polled[string]> = {};
  for (const partition of ends.keys()) byKey[keys.keyOf(TOPIC, partition)] = rows.get(partition) ?? [];
  recorder.nemesis(Mark.tableRead, byKey);
  return `The table has ${[...rows.values()].reduce((sum, { length }) => sum + length, 0)} rows`;
}

function writeReport(
  { outDirectory, scenario, seed, seconds }: RunOptions,
  result: RunResult,
  measurement: Measurement,
  facts: Pick<Picture, 'brokers' | 'healedAtSeconds' | 'stalls'>,
): void {
  const { statistics, examples } = result.verdict;
  const isGood = result.failures.length === 0 && result.invalid.length === 0;
  const summary = `${statistics.acknowledgedRecords.toLocaleString('en-US')} records acknowledged, ${statistics.acknowledgedReadRecords.toLocaleString('en-US')} of them read back, ${result.faults.length} faults`;
  const problem = [...result.failures, ...result.invalid].join('; ');
  writeFileSync(join(outDirectory, 'result.json'), `${JSON.stringify(result, null, 2)}\n`);
  writeFileSync(
    join(outDirectory, 'report.svg'),
    draw({
      title: scenario.name,
      subtitle: `${scenario.proves}. Seed ${seed}, ${seconds} s of faults, ${facts.brokers.length} brokers; latency median ${result.latencyP50Ms.toFixed(1)} ms, p99 ${result.latencyP99Ms.toFixed(0)} ms`,
      isGood,
      verdict: isGood ? `Kept: ${summary}, no violation` : `Broken: ${problem.slice(0, 60)} (${summary})`,
      ...facts,
      faults: result.faults,
      violations: examples,
      measurement,
    }),
  );
}

function describeTransactions({ transactions }: Verdict): string {
  const { committed, unknown, fenced, compactedRecords, compactedDeletions } = transactions;
  return `${committed} transactions committed, ${unknown} commits unanswered, ${fenced} tried by fenced producers; compaction removed ${compactedRecords} records, ${compactedDeletions} deleted keys altogether`;
}

function judgeValidity(options: RunOptions, verdict: Verdict, faults: readonly FaultRecord[]): string[] {
  const invalid: string[] = [];
  const { acknowledgedRecords } = verdict.statistics;
  if (acknowledgedRecords < options.seconds * ACKNOWLEDGED_PER_SECOND_MIN) {
    invalid.push(`Only ${acknowledgedRecords} records were acknowledged`);
  }
  if (options.scenario.isHealthy !== true && !faults.some(({ evidence }) => evidence !== undefined)) {
    invalid.push('No fault took effect');
  }
  if (options.scenario.transactional) {
    const { committed, compactedRecords } = verdict.transactions;
    if (committed < options.seconds) invalid.push(`Only ${committed} transactions were committed`);
    if (compactedRecords <= 0) invalid.push('Nothing was compacted');
  }
  return invalid;
}

class Phases {
  readonly durationsMs: Record<string, number> = {};
  #beganMs = performance.now();

  ended(phase: string): void {
    const now = performance.now();
    this.durationsMs[phase] = Math.round(now - this.#beganMs);
    this.#beganMs = now;
  }
}

/** Records unexpected broker exits and harness stalls. */
function watch(cluster: ChaosCluster, recorder: Recorder, failures: string[], stalls: Stall[]): { stop: () => void } {
  const known = new Set<number>();
  let last = recorder.now();
  const timer = setInterval(() => {
    const now = recorder.now();
    if (now - last > (WATCH_MS + STALL_MIN_MS) * 1e6) stalls.push({ from: last, to: now });
    last = now;
    const dead = cluster.exitedUnexpectedly;
    for (const id of dead) {
      if (known.has(id)) continue;
      known.add(id);
      failures.push(`Broker ${id} exited unexpectedly: ${lastLines(cluster.logFile(id))}`);
    }
    for (const id of known) if (!dead.includes(id)) known.delete(id);
  }, WATCH_MS);
  return { stop: () => clearInterval(timer) };
}

function lastLines(path: string): string {
  return readFileSync(path, 'utf8').trim().split('\n').slice(-2).join(' | ').slice(0, 600);
}

function readLogs(cluster: ChaosCluster): Record<string, number> {
  const counts = new Map<string, number>();
  for (const id of cluster.ids) {
    let lines: string[];
    try {
      lines = readFileSync(cluster.logFile(id), 'utf8').split('\n');
    } catch {
      // It never started.
      continue;
    }
    for (const line of lines) {
      if (line === '') continue;
      const message = severeMessage(line);
      if (message !== undefined) counts.set(message, (counts.get(message) ?? 0) + 1);
    }
  }
  return Object.fromEntries([...counts].sort((a, b) => b[1] - a[1]).slice(0, LOG_MESSAGES_MAX));
}

/** The message of a warning or worse, or a line that is not JSON. */
function severeMessage(line: string): string | undefined {
  try {
    const { level, msg } = JSON.parse(line) as { level?: number; msg?: string };
    return level !== undefined && level >= 40 ? `${level >= 50 ? 'error' : 'warn'}: ${msg}` : undefined;
  } catch {
    // Node's own crash output.
    return line.trim().startsWith('at ') ? undefined : `text: ${line.slice(0, 160)}`;
  }
}
