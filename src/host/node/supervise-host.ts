import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { pino } from 'pino';
import type { BrokerConfig } from '../../broker/config/broker-config.ts';
import { hostedId } from '../../broker/config/host-layout.ts';
import { builtProgram } from '../../node/built-program.ts';
import { dataDirectory, directoryText, explainDirectoryError } from '../../node/disk/data-directory.ts';
import { DirectoryLockedError } from '../../node/disk/directory-lock.ts';
import { tryLockFile } from '../../node/disk/file-lock.ts';
import { LogOutput } from '../../node/log-output.ts';
import { nodeClock, nodeTimers } from '../../node/node-time.ts';
import { messageOf } from '../../std/message-of.ts';
import { EXIT } from '../exit-codes.ts';
import { Supervisor } from '../supervisor.ts';
import { collectReadiness } from './host-readiness.ts';
import { spawnBroker } from './spawn-broker.ts';
import { feedWatchdog, watchdogMs } from './watchdog.ts';

/** Keeps a second supervisor out while the first broker is between two starts. */
const LOCK_FILE = 'supervisor.lock';

/** Makes this process the supervisor of the brokers in the properties file at `path`. */
export function superviseHost(path: string, first: BrokerConfig, warnings: readonly string[]): void {
  const directory = dataDirectory(first['log.dirs']);
  // The file is created only in a directory that the first broker has accepted.
  let hasLock = existsSync(join(directory, LOCK_FILE));
  if (hasLock) lock(directory);
  const output = LogOutput.open();
  // Its few lines are written at any log.level, because they explain the gaps in the brokers' logs.
  const log = pino({ base: { supervisor: first['broker.host'] }, timestamp: pino.stdTimeFunctions.isoTime }, output);
  const ids = Array.from({ length: first['brokers.per.host'] }, (_, index) => hostedId(first['node.id'], index));
  const command = { args: [...process.execArgv, brokerProgram(), '--', path], output, spawned: collectReadiness(ids) };
  const lockOnce = (): void => {
    try {
      if (!hasLock) lock(directory);
      hasLock = true;
    } catch (error) {
      log.warn(`Cannot lock ${LOCK_FILE}: ${messageOf(error)}`);
    }
  };
  const supervisor = new Supervisor({
    ids,
    spawn: (index, { locked, alive, exited }) =>
      spawnBroker(command, index, {
        locked() {
          lockOnce();
          locked();
        },
        alive,
        exited,
      }),
    watchdogMs: watchdogMs(),
    clock: nodeClock,
    timers: nodeTimers,
    log,
    exit(code) {
      if (code === EXIT.stopped) log.info('All brokers have stopped');
      output.end();
      process.exit(code);
    },
  });
  for (const signal of ['SIGTERM', 'SIGINT', 'SIGQUIT']) process.on(signal, () => supervisor.stop());
  process.on('SIGHUP', () => supervisor.reload());
  // SIGUSR1 would open Node's debugger.
  for (const signal of ['SIGUSR1', 'SIGUSR2']) process.on(signal, () => log.warn(`Ignoring ${signal}`));
  log.info({ pid: process.pid }, `Supervising brokers ${ids.join(', ')}`);
  for (const warning of warnings) log.warn(warning);
  supervisor.start();
  feedWatchdog(log);
}

function lock(directory: string): void {
  try {
    const outcome = tryLockFile(join(directory, LOCK_FILE));
    if (outcome.kind === 'held') throw new DirectoryLockedError(directoryText(directory, 'log.dirs'), outcome.holder);
  } catch (error) {
    throw explainDirectoryError(directory, error);
  }
}

/** The command that loads the bytecode and tunes V8, unless this process runs from source. */
function brokerProgram(): string {
  return import.meta.url.endsWith('.ts')
    ? fileURLToPath(new URL('../../bin/main.ts', import.meta.url))
    : builtProgram('flotilla-broker.cjs');
}
