/**
 * The broker's process: reads the properties, locks the directories, runs one broker and sets the exit code.
 * With brokers.per.host, it supervises one such process for each broker instead.
 *
 * The exit code is 0 after a graceful stop, 1 after a failure, and 2 if it cannot start as configured. The last line
 * says why.
 */

import { existsSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { type Logger, pino } from 'pino';
import type { BrokerConfig } from '../broker/config/broker-config.ts';
import { BrokerConfigError } from '../broker/config/broker-property.ts';
import { budgetShare, fitToMemory, memoryShortage } from '../broker/config/memory-budgets.ts';
import { type DescriptorShares, shareDescriptors } from '../broker/replicas/descriptor-shares.ts';
import { EXIT } from '../host/exit-codes.ts';
import { checkHost } from '../host/node/check-host.ts';
import { readinessOfHost } from '../host/node/host-readiness.ts';
import { superviseHost } from '../host/node/supervise-host.ts';
import { linkToSupervisor, supervisedIndex } from '../host/node/supervisor-link.ts';
import { feedWatchdog } from '../host/node/watchdog.ts';
import { LAZY_LIBRARIES } from '../node/built-program.ts';
import {
  checkWritable,
  DataDirectoryError,
  type DirectoryProperty,
  explainDirectoryError,
} from '../node/disk/data-directory.ts';
import { DirectoryLockedError } from '../node/disk/directory-lock.ts';
import { makePrivate } from '../node/disk/private-files.ts';
import { THREAD_POOL_SIZE, threadPoolSize } from '../node/disk/thread-pool-gate.ts';
import { LogFile } from '../node/log-file.ts';
import { LogOutput } from '../node/log-output.ts';
import { descriptorsMax, memoryBytesMax, nodeProcessFacts } from '../node/node-process.ts';
import { holdProgramFiles } from '../node/program-files.ts';
import { TlsFilesError } from '../node/tls/tls-material.ts';
import { missingAllocatorSettings } from '../node/tuning/allocator-environment.ts';
import { tuneRuntime } from '../node/tuning/tune-runtime.ts';
import { relativePaths, withAdvice } from '../offline-commands/directory-advice.ts';
import { volatileDirectories } from '../offline-commands/volatile-directories.ts';
import { DirectoryError, IdentityError } from '../raft/identity/identity-error.ts';
import { BrokerInstance } from '../server/broker-instance.ts';
import { StoreError } from '../server/create-replicas.ts';
import { BrokerDirectories } from '../server/node/broker-directories.ts';
import { checkKeys } from '../server/node/check-keys.ts';
import { openNodeMachine } from '../server/node/node-machine.ts';
import { absoluteSource, isContainer, type ReadConfig, readConfig } from '../server/node/read-config.ts';
import { THREAD_PROGRAMS } from '../server/node/worker-thread.ts';
import { formatEndpoint } from '../std/format-endpoint.ts';
import { messageOf } from '../std/message-of.ts';
import { MissingPackageError } from '../std/missing-package-error.ts';
import { COMMIT, VERSION } from '../std/version.ts';
import { askReadiness } from './ask-readiness.ts';
import { parseCommandLine, USAGE } from './command-line.ts';
import { propertyThatFailed } from './listen-advice.ts';

/** Two for the WAL, the rest for everything else. */
const THREADS_MIN = 4;
const STOP_TIMEOUT_MS = 30_000;
const READY_POLL_MS = 50;
/** Testcontainers and start scripts wait for one of these in a container's log. */
const KAFKA_READY_LINES = 'As Kafka would say: Transitioning from RECOVERY to RUNNING. Kafka Server started';
const STOP_SIGNALS = ['SIGTERM', 'SIGINT', 'SIGQUIT'] as const;

class RefusedStartError extends Error {
  override name = 'RefusedStartError';
}

async function main(): Promise<void> {
  const command = parseCommandLine(process.argv.slice(2));
  switch (command.kind) {
    case 'help':
      process.stdout.write(USAGE);
      return;
    case 'version':
      process.stdout.write(`${VERSION}\n`);
      // Scripts expect the version alone on standard output.
      if (COMMIT !== undefined) process.stderr.write(`commit ${COMMIT}\n`);
      return;
    case 'refused':
      throw new RefusedStartError(`${command.reason}. ${USAGE.split('\n', 1)[0]}`);
    case 'check':
      await check(command.path);
      return;
    case 'ready': {
      const { isReady, reason } = await askReadiness(readConfig(command.path).config);
      process.stdout.write(`${reason}\n`);
      if (!isReady) process.exitCode = EXIT.failed;
      return;
    }
    case 'run': {
      const { config, warnings } = readFittedConfig(command.path);
      await run(command.path, config, warnings).catch((error: unknown) => {
        throw advised(error, config, command.path);
      });
    }
  }
}

async function check(given: string): Promise<void> {
  const path = absoluteSource(given);
  const { config, warnings } = readFittedConfig(path);
  warnings.push(...enterBrokerFolder(config, path));
  warnings.push(...(await checkKeys(config, path)), ...checkHost(config));
  const brokers: string[] = [];
  for (let index = 0; index < config['brokers.per.host']; index++) {
    brokers.push(await checkBroker(index === 0 ? config : readFittedConfig(path, index).config, path, warnings));
  }
  for (const warning of warnings) process.stderr.write(`Warning: ${warning}\n`);
  const host = brokers.length === 1 ? [] : [`${brokers.length} brokers on host ${config['broker.host']}`];
  process.stdout.write(`${given} is valid: ${[...host, ...brokers].join('\n  ')}\n`);
}

/** A broker's relative paths start at its working directory, which is usually the folder of its properties. */
function enterBrokerFolder(config: BrokerConfig, path: string): string[] {
  const relative = relativePaths(config);
  const areIn = (folder: string): boolean => relative.every((each) => existsSync(resolve(folder, each)));
  if (areIn('.') || !areIn(dirname(path))) return [];
  process.chdir(dirname(path));
  return [
    `Relative paths were resolved from ${dirname(path)}, which has ${relative.join(' and ')}. The broker must run in that folder`,
  ];
}

/** Adds to `warnings`, and returns a description of the broker. */
async function checkBroker(config: BrokerConfig, path: string, warnings: string[]): Promise<string> {
  const directories = new BrokerDirectories(config);
  // Only warnings, because the broker may run as another user.
  try {
    await directories.check();
    await directories.checkOwnWal();
    warnings.push(...volatileDirectories(config));
    for (const directory of directories.all) warnings.push(...unwritable(directory.path, directory.property));
  } catch (error) {
    if (error instanceof IdentityError) {
      // The broker may be running well in another folder, so this is no time for a last resort.
      const mayBeElsewhere = relativePaths(config).some((each) => !existsSync(each));
      throw advised(mayBeElsewhere ? new IdentityError(error.message) : error, config, path);
    }
    const preface =
      error instanceof DataDirectoryError ? '' : `The data directory ${directories.data} was not checked: `;
    warnings.push(preface + messageOf(error));
  }
  const wal = directories.wal === undefined ? '' : ` and its WAL in ${directories.wal.path}`;
  const clients = config.listeners.map(({ port }) => port).join(', ');
  const ports = ` (clients ${clients}; Raft ${config['raft.listener'].port}; HTTP ${config['http.listener'].port})`;
  return `broker ${config['node.id']}${config['brokers.per.host'] === 1 ? '' : ports} with its data in ${directories.data}${wal}`;
}

function unwritable(directory: string, property: DirectoryProperty): string[] {
  try {
    checkWritable(directory);
    return [];
  } catch (error) {
    return [messageOf(explainDirectoryError(directory, error, property))];
  }
}

async function run(path: string, config: BrokerConfig, warnings: readonly string[]): Promise<void> {
  if (supervisedIndex() === undefined) {
    const hostWarnings = checkHost(config);
    if (config['brokers.per.host'] > 1) return superviseHost(path, config, hostWarnings);
  }
  holdProgramFiles([...THREAD_PROGRAMS, ...LAZY_LIBRARIES].map((name) => `${name}.cjs`));
  const output = LogOutput.open();
  const lines = { base: { node: config['node.id'] }, timestamp: pino.stdTimeFunctions.isoTime };
  const log = pino({ ...lines, level: config['log.level'] }, output);
  for (const warning of warnings) log.warn(warning);
  let checkCertificates: (() => Promise<void>) | undefined;
  const auditFile = openAuditFile(config);
  const auditLog = auditFile && pino({ ...lines, level: auditLevelOf(config) }, auditFile);
  let reloadUsers: ((config: BrokerConfig) => void) | undefined;
  heedSignals(log, path, (changed) => {
    void checkCertificates?.();
    if (changed !== undefined) reloadUsers?.(changed);
    if (changed !== undefined && auditLog !== undefined) auditLog.level = auditLevelOf(changed);
    try {
      auditFile?.reopen();
    } catch (error) {
      log.error(`Cannot reopen the audit log; still writing to the old file: ${messageOf(error)}`);
    }
  });
  for (const warning of await checkKeys(config, path)) log.warn(warning);
  if (threadPoolSize() < THREADS_MIN) {
    throw new RefusedStartError(
      `UV_THREADPOOL_SIZE=${threadPoolSize()} is too small: flushes of the WAL would wait behind other disk operations. Allowed: at least ${THREADS_MIN}`,
    );
  }
  if (process.env.UV_THREADPOOL_SIZE === undefined) {
    log.warn(
      `Node has ${threadPoolSize()} threads for file access and DNS, so flushes may wait for a name server. Start the broker with flotilla-broker, or set UV_THREADPOOL_SIZE=${THREAD_POOL_SIZE}`,
    );
  }
  const descriptorLimit = descriptorsMax();
  const descriptors = readDescriptorShares(descriptorLimit, config, log);
  const directories = new BrokerDirectories(config);
  const locks = await directories.lock();
  linkToSupervisor(config['node.id']);
  log.info(
    { version: VERSION, commit: COMMIT, runtime: process.version, pid: process.pid },
    `Starting Flotilla ${VERSION}`,
  );
  for (const { warning } of locks) if (warning !== undefined) log.warn(warning);
  const unset = missingAllocatorSettings().map((setting) => setting.join('='));
  if (unset.length > 0) log.warn(`glibc will retain freed memory. Set ${unset.join(' ')}`);
  const volatile = volatileDirectories(config);
  for (const warning of volatile) log.warn({ event: 'volatile-storage' }, warning);
  let isEnding = false;
  const end = (code: number, fields: object, message: string): void => {
    if (isEnding) return;
    isEnding = true;
    if (code === EXIT.stopped) log.info(fields, message);
    else log.error(fields, message);
    auditFile?.end();
    output.end();
    process.exit(code);
  };
  const fail = (error: unknown): void =>
    end(exitCodeOf(error), factsOf(error), `The broker is stopping: ${messageOf(advised(error, config, path))}`);
  process.on('uncaughtException', fail);
  process.on('unhandledRejection', fail);

  const open = (await Promise.all(directories.all.map((directory) => makePrivate(directory.path)))).flat();
  if (open.length > 0)
    log.warn({ paths: open.slice(0, 10) }, 'Other users of this machine may have access to the data');
  const { flags, summary } = tuneRuntime(budgetShare(config));
  log.info({ event: 'runtime-tuning', flags }, summary);
  const machine = await openNodeMachine(config, {
    descriptors,
    log,
    auditLog,
    processFacts: () => ({
      ...nodeProcessFacts(),
      descriptorsMax: descriptorLimit,
      volatileDirectories: volatile,
      isLogBlocked: output.isBlocked,
      logLinesDropped: output.dropped + (auditFile?.dropped ?? 0),
    }),
  });
  const reasonHostNotReady =
    supervisedIndex() === undefined ? undefined : readinessOfHost(async () => broker.reasonNotReady());
  const broker: BrokerInstance = new BrokerInstance(config, { ...machine, reasonHostNotReady }, fail);
  ({ checkCertificates } = machine);
  reloadUsers = (changed) => broker.reloadUsers(changed);
  let isStopping = false;
  const stop = (signal: string): void => {
    if (isStopping) return;
    isStopping = true;
    log.info({ signal }, 'Handing over leaderships before stopping');
    setTimeout(
      () => fail(new Error(`The shutdown did not finish within ${STOP_TIMEOUT_MS} ms`)),
      STOP_TIMEOUT_MS,
    ).unref();
    broker
      .stop()
      .then(() => Promise.all(locks.map((lock) => lock.release())))
      .then(() => end(EXIT.stopped, {}, 'Stopped'), fail);
  };
  for (const signal of STOP_SIGNALS) process.on(signal, stop);
  await broker.start();
  feedWatchdog(log);
  const { host, port } = config.advertised[0]!;
  log.info(
    { listener: formatEndpoint({ host, port: port || broker.kafkaPort }), tookMs: Math.round(performance.now()) },
    'Serving clients',
  );
  if (!isContainer(path)) return;
  while (broker.reasonNotReady() !== undefined) await sleep(READY_POLL_MS, undefined, { ref: false });
  log.info({ event: 'ready' }, `Ready. ${KAFKA_READY_LINES}`);
}

/** Returns undefined without audit.log.file. Audit lines then go to the broker's log. */
function openAuditFile(config: BrokerConfig): LogFile | undefined {
  const path = config['audit.log.file'];
  try {
    return path === undefined ? undefined : new LogFile(path);
  } catch (error) {
    throw new RefusedStartError(`Property audit.log.file=${path} cannot be written: ${messageOf(error)}`);
  }
}

/** The audit file stays complete even if log.level is warn or error. */
function auditLevelOf(config: BrokerConfig): string {
  return config['log.level'] === 'debug' ? 'debug' : 'info';
}

/** The signals that would end the process without a word, or open Node's debugger to everybody on the machine. */
function heedSignals(log: Logger, path: string, reload: (config: BrokerConfig | undefined) => void): void {
  process.on('SIGHUP', () => {
    let config: BrokerConfig | undefined;
    try {
      ({ config } = readFittedConfig(path));
      log.level = config['log.level'];
      log.info(
        { 'log.level': log.level },
        'SIGHUP: reloading log.level, PLAIN users and changed certificates; other properties need a restart',
      );
    } catch (error) {
      log.warn(`SIGHUP: reloading only the certificates. ${messageOf(error)}`);
    }
    reload(config);
  });
  for (const signal of ['SIGUSR1', 'SIGUSR2']) process.on(signal, () => log.warn(`Ignoring ${signal}`));
}

function readFittedConfig(path: string, index = supervisedIndex()): ReadConfig {
  const { config: parsed, warnings } = readConfig(path, index);
  const config = fitToMemory(parsed, memoryBytesMax());
  const shortage = memoryShortage(config);
  if (shortage !== undefined) warnings.push(`${shortage.problem}. ${shortage.remedy}`);
  return { config, warnings };
}

function readDescriptorShares(limit: number, config: BrokerConfig, log: Logger): DescriptorShares {
  const shares = shareDescriptors(limit, config);
  if (shares === undefined) {
    throw new RefusedStartError(
      `The limit of ${limit} open files is too low for the WAL and clients. Raise it (ulimit -n), ideally to 65536 or more`,
    );
  }
  const wanted = config['max.connections'];
  if (shares.clientConnections < wanted) {
    log.warn(
      `max.connections=${wanted} cannot be reached: only ${shares.clientConnections} clients may connect, because the limit of open files is ${limit} (ulimit -n)`,
    );
  }
  return shares;
}

/** The error keeps its class, which decides the exit code. */
function advised(error: unknown, config: BrokerConfig, path: string): unknown {
  if (!(error instanceof Error)) return error;
  if (error instanceof DirectoryError) error.message = withAdvice(error, config, path);
  const property = propertyThatFailed(error, config);
  if (property !== undefined) error.message += `. The property ${property} sets this address`;
  return error;
}

function exitCodeOf(error: unknown): number {
  const isRefusal =
    error instanceof BrokerConfigError ||
    error instanceof RefusedStartError ||
    error instanceof DataDirectoryError ||
    error instanceof DirectoryLockedError ||
    error instanceof IdentityError ||
    error instanceof MissingPackageError ||
    error instanceof StoreError ||
    error instanceof TlsFilesError;
  return isRefusal ? EXIT.refused : EXIT.failed;
}

/** Only unexpected errors are logged with their stack. */
function factsOf(error: unknown): object {
  return exitCodeOf(error) === EXIT.refused || !(error instanceof Error)
    ? {}
    : { error: error.name, stack: error.stack };
}

// Only the broker's user may read the files that it creates.
process.umask(0o077);
main().catch((error: unknown) => {
  const output = LogOutput.open(2);
  output.write(`${messageOf(error)}\n`);
  output.end();
  process.exit(exitCodeOf(error));
});
