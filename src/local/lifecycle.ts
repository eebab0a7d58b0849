/** The commands start, kill, pause, resume, restart, stop and wipe. Each throws a ClusterError on failure. */
import { existsSync, rmdirSync, rmSync } from 'node:fs';
import { join, relative } from 'node:path';
import { DOCTOR } from '../admin-api/doctor.ts';
import { unknownProperties } from '../broker/config/set-values.ts';
import { type ConnectionOptions, withClient } from '../cli/connection-options.ts';
import { brokers, confirm, print, progress, seconds, style } from '../cli/terminal.ts';
import { runCommand } from '../client/admin/run-command.ts';
import { describeRaise, raiseFeatureLevel } from '../client/feature-level.ts';
import { PACKAGE_ROOT } from '../node/built-program.ts';
import type { DirectoryLock } from '../node/disk/directory-lock.ts';
import { capital } from '../std/capital.ts';
import { BrokerProcess, type BrokerStatus } from './broker-process.ts';
import { isInPackage, moveOutOfPackage } from './cluster-directory.ts';
import { ClusterError } from './cluster-error.ts';
import { ClusterFiles } from './cluster-files.ts';
import { ConsoleProcess } from './console-process.ts';
import { REMOVAL } from './spawn-detached.ts';
import { typedCommand } from './typed-command.ts';

const READY_TIMEOUT_MS = 60_000;
const LEVEL_TIMEOUT_S = 30;
const STOP_TIMEOUT_MS = 30_000;
const KILL_TIMEOUT_MS = 10_000;
/** Longer than an election. A group that is still leaderless after this needs the brokers that are not running. */
const LEADERLESS_MS = 5_000;

export async function start(options: {
  nodes: number | undefined;
  properties: Readonly<Record<string, string>>;
  /** Do not raise the feature level, so that an older version can still open the data. */
  keepsLevel: boolean;
  /** Require SASL over TLS. Applies only to a new cluster. */
  secure: boolean;
  hasConsole: boolean;
}): Promise<void> {
  const begin = performance.now();
  if (isInPackage(process.env, PACKAGE_ROOT)) await leavePackage();
  const retired = await retiredBrokers(options.nodes);
  const request = { ...options, mayShrink: retired.length > 0 };
  const before = ClusterFiles.plan(process.env, { ...request, properties: {} });
  const files = ClusterFiles.plan(process.env, request);
  const all = files.ids.map((id) => new BrokerProcess(files, id));
  const paused = all.filter((broker) => broker.live()?.stopped === true);
  if (paused.length > 0) {
    throw new ClusterError(`${capital(brokers(idsOf(paused)))} cannot be started while paused; resume first`);
  }
  const missing = all.filter((broker) => broker.live() === undefined);
  if (missing.length < all.length && Object.keys(options.properties).length > 0) {
    throw new ClusterError('Properties cannot be changed while brokers are running; stop them first');
  }
  for (const broker of missing) await broker.checkFree();
  await files.secure?.create(files.bootstrapServers);
  if (missing.length > 0 || request.mayShrink) files.write();
  for (const id of retired) print(`Broker ${id} has left the cluster; ${files.brokerDirectory(id)} can be deleted`);
  const webConsole = options.hasConsole ? new ConsoleProcess(files) : undefined;
  try {
    await startBrokers(missing, files);
    // The brokers need the CPU until they respond. Then they mostly wait for each other.
    await waitUntilReady(all, () => webConsole?.load());
  } catch (error) {
    // Do not leave half a cluster running after a failure. A merely slow one stays up for inspection.
    if (missing.some((broker) => broker.failed)) {
      await stopBrokers(missing.filter((broker) => broker.live() !== undefined));
      // Roll back the properties, so that a bad one does not break every later start.
      before.write();
    }
    throw error;
  }
  const { secure } = files;
  if (secure?.isUserAllowed === false) await withClient(connectionTo(files), (client) => secure.allowUser(client));
  const durationMs = performance.now() - begin;
  printCluster(files, {
    started: missing.length,
    durationMs,
    consoleAddress: await webConsole?.start(),
  });
  for (const warning of unknownProperties(Object.keys(files.properties))) print(`  ${style('yellow', warning)}\n`);
  if (!options.keepsLevel) await raiseLevel(files);
}

/** The ids above `nodes`, provided that all these brokers are stopped and unregistered. */
async function retiredBrokers(nodes: number | undefined): Promise<number[]> {
  const files = ClusterFiles.find(process.env);
  if (files === undefined || nodes === undefined || nodes >= files.nodes) return [];
  const running = idsOf(runningBrokers(files));
  if (!running.includes(1)) return [];
  const status = await withClient(connectionTo(files), (client) => runCommand(client, DOCTOR.status, {}, 1)).catch(
    () => undefined,
  );
  const isForgotten = status?.brokers.every(({ id }) => id <= nodes) && running.every((id) => id <= nodes);
  return isForgotten ? files.ids.slice(nodes) : [];
}

function connectionTo(files: ClusterFiles): ConnectionOptions {
  const commandConfig = files.secure?.adminConfig;
  const bootstrapServer = files.ids.map((id) => files.kafkaEndpoint(id));
  return { bootstrapServer, timeout: LEVEL_TIMEOUT_S, commandConfig, isQuiet: true };
}

async function raiseLevel(files: ClusterFiles): Promise<void> {
  const levels = await withClient(connectionTo(files), raiseFeatureLevel);
  if (levels.refusal !== undefined || levels.now > levels.before) print(`  ${describeRaise(levels)}\n`);
}

export async function restart(id: number): Promise<void> {
  const begin = performance.now();
  const files = ClusterFiles.open(process.env);
  files.checkId(id);
  const broker = new BrokerProcess(files, id);
  if (broker.live() !== undefined) {
    broker.require();
    await stopBrokers([broker]);
  }
  await broker.checkFree();
  await startBrokers([broker], files);
  progress(`Waiting for broker ${id} ...`);
  if (!(await broker.waitFor(() => broker.acceptsConnections(), READY_TIMEOUT_MS))) {
    throw new ClusterError(
      `Broker ${id} is running but did not accept a connection within ${READY_TIMEOUT_MS / 1000} s`,
    );
  }
  const state = hasQuorum(files)
    ? await waitUntilReadyOrBlocked(broker, files)
    : 'accepts connections, and is waiting for a quorum';
  progress('');
  print(`Broker ${id} ${state} ${style('dim', `(${seconds(performance.now() - begin)})`)}`);
}

async function leavePackage(): Promise<void> {
  const files = ClusterFiles.open(process.env);
  if (runningBrokers(files).length > 0) return;
  const locks = await lockAll(files);
  print(moveOutOfPackage(process.env, PACKAGE_ROOT));
  for (const lock of locks) await lock.release();
}

/** Waits until the broker is ready, or is blocked only by brokers that are not running. Returns its state as text. */
async function waitUntilReadyOrBlocked(broker: BrokerProcess, files: ClusterFiles): Promise<string> {
  let leaderlessSince: number | undefined;
  let last: BrokerStatus | undefined;
  const settled = await broker.waitFor(async () => {
    last = (await broker.status()) ?? last;
    if (last?.ready) return true;
    if (last?.leaderless === undefined || absentBrokers(files).length === 0) leaderlessSince = undefined;
    else leaderlessSince ??= performance.now();
    return leaderlessSince !== undefined && performance.now() - leaderlessSince > LEADERLESS_MS;
  }, READY_TIMEOUT_MS);
  if (!settled) {
    throw new ClusterError(
      `Broker ${broker.id} did not become ready within ${READY_TIMEOUT_MS / 1000} s; ${typedCommand()} logs ${broker.id} shows why`,
    );
  }
  const what = last?.leaderless;
  if (what === undefined) return 'is ready';
  const absent = absentBrokers(files);
  return `is partly available: ${what.charAt(0).toLowerCase()}${what.slice(1)} has no known leader while ${brokers(absent)} ${absent.length === 1 ? 'is' : 'are'} not running`;
}

function absentBrokers(files: ClusterFiles): number[] {
  return files.ids.filter((id) => new BrokerProcess(files, id).live()?.stopped !== false);
}

export async function kill(ids: readonly number[]): Promise<void> {
  const chosen = choose(ids, { paused: true });
  for (const broker of chosen) broker.signal('SIGKILL');
  for (const broker of chosen) {
    if (!(await broker.waitForEnd(KILL_TIMEOUT_MS))) {
      throw new ClusterError(`Broker ${broker.id} is still running after SIGKILL`);
    }
  }
  print(`${capital(brokers(ids))} killed`);
}

export function pause(ids: readonly number[], platform: NodeJS.Platform = process.platform): void {
  if (platform === 'win32') {
    throw new ClusterError(`Windows has no signal that pauses a process; use ${typedCommand()} kill ${ids.join(' ')}`);
  }
  const chosen = choose(ids);
  for (const broker of chosen) broker.signal('SIGSTOP');
  print(`${capital(brokers(ids))} paused`);
}

export function resume(ids: readonly number[]): void {
  const chosen = choose(ids, { paused: true });
  for (const broker of chosen) {
    if (broker.live()?.stopped !== true) throw new ClusterError(`Broker ${broker.id} is not paused`);
  }
  for (const broker of chosen) broker.signal('SIGCONT');
  print(`${capital(brokers(ids))} resumed`);
}

/** Stops all running brokers if `ids` is empty. */
export async function stop(ids: readonly number[]): Promise<void> {
  if (ids.length > 0) {
    await stopBrokers(choose(ids, { paused: true }));
    print(`${capital(brokers(ids))} stopped`);
    return;
  }
  const files = ClusterFiles.open(process.env);
  const running = runningBrokers(files);
  new ConsoleProcess(files).stop();
  await stopBrokers(running);
  print(running.length === 0 ? 'No broker was running' : `${capital(brokers(idsOf(running)))} stopped`);
}

export async function wipe(): Promise<void> {
  const files = ClusterFiles.open(process.env);
  if (!(await confirm(`Stop all brokers and delete all data in ${files.directory}?`))) {
    throw new ClusterError('Nothing was deleted');
  }
  const running = runningBrokers(files);
  // The data is about to be deleted, so no graceful shutdown is needed.
  for (const broker of running) broker.signal('SIGKILL');
  for (const broker of running) {
    if (!(await broker.waitForEnd(KILL_TIMEOUT_MS))) {
      throw new ClusterError(`Broker ${broker.id} is still running after SIGKILL; nothing was deleted`);
    }
  }
  const locks = await lockAll(files);
  // Windows cannot delete a locked file. Elsewhere the locks are held until this process exits.
  if (process.platform === 'win32') for (const lock of locks) await lock.release();
  new ConsoleProcess(files).wipe();
  for (const id of files.storedIds) rmSync(files.brokerDirectory(id), REMOVAL);
  if (files.secure !== undefined) rmSync(files.secure.directory, { recursive: true, force: true });
  rmSync(join(files.directory, 'cluster.json'), { force: true });
  removeIfEmpty(files.directory);
  print(`Deleted the cluster in ${files.directory}`);
}

async function startBrokers(all: readonly BrokerProcess[], files: ClusterFiles): Promise<void> {
  const isClusterNew = !files.storedIds.some((id) => existsSync(files.dataDirectory(id)));
  for (const broker of all) broker.spawn({ isClusterNew });
  // A spawn failure is reported in the next turn of the event loop.
  await new Promise((resolve) => setImmediate(resolve));
  for (const broker of all) broker.checkAlive();
}

/** Asks one broker at a time, because polling takes CPU time from the starting brokers. */
async function waitUntilReady(all: readonly BrokerProcess[], onResponse: () => void): Promise<void> {
  const endMs = performance.now() + READY_TIMEOUT_MS;
  const late: BrokerProcess[] = [];
  for (const [index, broker] of all.entries()) {
    progress(`Waiting for the brokers (${index - late.length} of ${all.length} in the cluster) ...`);
    const isReady = async (): Promise<boolean> => {
      for (const each of all) each.checkAlive();
      const status = await broker.status();
      if (status !== undefined) onResponse();
      return status?.ready === true;
    };
    if (!(await broker.waitFor(isReady, endMs - performance.now()).finally(() => progress('')))) late.push(broker);
  }
  if (late.length === 0) return;
  throw new ClusterError(
    `${capital(brokers(idsOf(late)))} did not become ready within ${READY_TIMEOUT_MS / 1000} s; ${typedCommand()} logs ${late[0]?.id} shows why`,
  );
}

async function stopBrokers(all: readonly BrokerProcess[]): Promise<void> {
  for (const broker of all) {
    broker.signal('SIGTERM');
    // A paused process handles the signal only after it is resumed.
    if (broker.live()?.stopped === true) broker.signal('SIGCONT');
  }
  progress('Stopping ...');
  const late: number[] = [];
  for (const broker of all) {
    if (await broker.waitForEnd(STOP_TIMEOUT_MS)) broker.forget();
    else late.push(broker.id);
  }
  progress('');
  if (late.length > 0) {
    throw new ClusterError(`${capital(brokers(late))} did not stop within ${STOP_TIMEOUT_MS / 1000} s`);
  }
}

/** Validates all ids first, so that a command does not stop halfway. */
function choose(ids: readonly number[], options: { paused?: boolean } = {}): BrokerProcess[] {
  const files = ClusterFiles.open(process.env);
  return ids.map((id) => {
    files.checkId(id);
    const broker = new BrokerProcess(files, id);
    broker.require(options);
    return broker;
  });
}

function runningBrokers(files: ClusterFiles): BrokerProcess[] {
  return files.ids.map((id) => new BrokerProcess(files, id)).filter((broker) => broker.live() !== undefined);
}

/** Locks all existing data directories. Throws if a broker in another container holds one. */
async function lockAll(files: ClusterFiles): Promise<DirectoryLock[]> {
  const locks = await Promise.all(files.storedIds.map((id) => new BrokerProcess(files, id).lockData()));
  return locks.filter((lock) => lock !== undefined);
}

function hasQuorum(files: ClusterFiles): boolean {
  const running = files.voters.filter((id) => new BrokerProcess(files, id).live()?.stopped === false);
  return running.length > files.voters.length / 2;
}

function printCluster(
  files: ClusterFiles,
  { started, durationMs, consoleAddress }: { started: number; durationMs: number; consoleAddress: string | undefined },
): void {
  const subject = files.nodes === 1 ? 'A cluster of 1 broker' : `A cluster of ${files.nodes} brokers`;
  const news = started === 0 ? 'is already up' : started === files.nodes ? 'is up' : `is up again (${started} started)`;
  const directory = relative(process.cwd(), files.directory);
  const rows = [
    ['bootstrap servers', files.bootstrapServers],
    ...(consoleAddress === undefined ? [] : [['console', consoleAddress] as const]),
    ...(files.registryUrls.length === 0 ? [] : [['schema registry', files.registryUrls.join(',')] as const]),
    ['metrics', files.ids.map((id) => files.url(id, '/metrics')).join('\n')],
    ...Object.entries(files.secure ? files.httpHeaders : {}).map(
      ([name, value]) => ['', `with the header ${name}: ${value}`] as const,
    ),
    ['data and logs', directory.startsWith('..') ? files.directory : directory],
    ...(files.secure?.instructions(files.bootstrapServers) ?? []),
  ] as const;
  print(`${style('green', '●')} ${style('bold', `${subject} ${news}`)} ${style('dim', `(${seconds(durationMs)})`)}`);
  print();
  for (const [title, text] of rows) {
    for (const [i, line] of text.split('\n').entries()) {
      print(`  ${style('dim', (i === 0 ? title : '').padEnd(17))}  ${line}`);
    }
  }
  print();
}

function idsOf(all: readonly BrokerProcess[]): number[] {
  return all.map((broker) => broker.id);
}

function removeIfEmpty(directory: string): void {
  if (!existsSync(directory)) return;
  try {
    rmdirSync(directory);
  } catch (error) {
    // Keep a directory that contains other files.
    if ((error as NodeJS.ErrnoException).code !== 'ENOTEMPTY') throw error;
  }
}
