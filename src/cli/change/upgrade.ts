import type { Command } from 'commander';
import { readFeatureLevel } from '../../client/feature-level.ts';
import { metadataApi } from '../../kafka-protocol/messages/metadata.ts';
import { nodeClock, nodeTimers } from '../../node/node-time.ts';
import { FLOOR_LEVEL, HIGHEST_FEATURE_LEVEL } from '../../std/feature-level.ts';
import { sleep } from '../../std/sleep.ts';
import { COMMIT, VERSION } from '../../std/version.ts';
import { addConnectionOptions, type ConnectionOptions, withClient } from '../connection-options.ts';
import { positiveNumber } from '../option-values.ts';
import { print } from '../terminal.ts';
import { viewBrokers } from './broker-views.ts';
import { raiseLevel } from './raise-level.ts';
import { localRestartCommand, restartBroker } from './restart-command.ts';
import { upgradeBrokers } from './rolling-upgrade.ts';
import { checkProperties } from './upgrade-check.ts';

interface UpgradeOptions extends ConnectionOptions {
  readonly restartCommand?: string;
  readonly all: boolean;
  readonly check: boolean;
  readonly raise: boolean;
  readonly wait: number;
}

const POLL_MS = 500;
/** Short, because restarting brokers do not respond. */
const POLL_TIMEOUT_S = 5;

export function addUpgradeCommand(program: Command): void {
  addConnectionOptions(
    program.command('upgrade').description('restart brokers one at a time until all run the version of this command'),
  )
    .option(
      '--restart-command <COMMAND>',
      'shell command that restarts a broker, with {host} and {id} placeholders; not needed for a local cluster',
    )
    .option('--all', 'restart all brokers, and accept any version afterwards', false)
    .option('--no-check', 'restart brokers even if this version may reject their properties')
    .option('--raise', 'raise the feature level afterwards, which prevents a rollback', false)
    .option('--wait <SECONDS>', 'how long to wait for each broker to become ready', positiveNumber, 300)
    .action(upgrade);
}

async function upgrade(options: UpgradeOptions): Promise<void> {
  const {
    brokers,
    before: level,
    highest,
  } = await withClient(options, async (client) => ({
    brokers: (await client.ask({ api: metadataApi, body: { topics: [] } })).brokers,
    ...(await readFeatureLevel(client)),
  }));
  if (!options.all && level > HIGHEST_FEATURE_LEVEL) {
    throw new Error(
      `The cluster is at feature level ${level}, but version ${VERSION} supports only up to ${HIGHEST_FEATURE_LEVEL} and cannot read its data`,
    );
  }
  if (level < FLOOR_LEVEL) {
    const step =
      highest >= FLOOR_LEVEL
        ? 'Run flotilla cluster raise first. Or stop all brokers, and start them with the new version'
        : `The brokers do not support it, so stop them all, install the new version, and start them`;
    throw new Error(
      `The cluster is at feature level ${level}, but a rolling upgrade needs ${FLOOR_LEVEL}. ${step}. The changelog says what that level turns on`,
    );
  }
  const command = options.restartCommand ?? (await localRestartCommand(brokers.map(({ port }) => port)));
  // Bootstrap from all brokers, since any of them may be restarting.
  const everywhere = { ...options, bootstrapServer: brokers, timeout: Math.min(options.timeout, POLL_TIMEOUT_S) };
  await withClient(everywhere, async (client) => {
    if (options.check) await checkProperties(client);
    const restarted = await upgradeBrokers({
      version: options.all ? undefined : VERSION,
      commit: COMMIT,
      look: () => viewBrokers(client),
      restart: (broker) => restartBroker(command, broker),
      say: print,
      nowMs: () => nodeClock.monotonicMs(),
      pause: () => sleep(nodeTimers, POLL_MS),
      waitMs: options.wait * 1000,
    });
    if (restarted.length === 0) print(`All brokers run version ${VERSION}. To restart them anyway, pass --all`);
    const { before, highest } = await readFeatureLevel(client);
    if (before >= highest) return;
    if (options.raise) return raiseLevel(client);
    print(
      `The feature level stays at ${before}, so you can still roll back. To raise it later: flotilla cluster raise`,
    );
  });
}
