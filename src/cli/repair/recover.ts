/** `flotilla recover`: shows what each partition may lose, and puts the surviving replicas back into service. */
import { type Command, Option } from 'commander';
import { RECOVERY, type RecoveryPlan } from '../../admin-api/recovery.ts';
import { runCommand } from '../../client/admin/run-command.ts';
import type { KafkaClient } from '../../client/kafka-client.ts';
import { groupsToRewind, type RecoveryOutcome, recoverCluster } from '../../client/operations/recover-cluster.ts';
import type { WithoutWalOptions } from '../../offline-commands/without-wal.ts';
import { counted } from '../../std/counted.ts';
import { wholeHost } from '../broker-or-host.ts';
import { addConnectionOptions, withClient } from '../connection-options.ts';
import { brokerList, commaList, repeatable } from '../option-values.ts';
import { print, progress } from '../terminal.ts';
import { type FromFilesOptions, recoverFromFiles } from './recover-from-files.ts';
import { recoverWithoutWal } from './recover-without-wal.ts';
import { type Outcome, recoveryReport } from './recovery-report.ts';

interface RecoverOptions extends FromFilesOptions, WithoutWalOptions {
  readonly lost?: readonly number[];
  readonly host?: readonly string[];
  readonly withoutWal?: string;
  readonly fromFiles?: readonly string[];
}

export function addRecoverCommand(program: Command): void {
  const command = program
    .command('recover')
    .description('recover from the permanent loss of a majority; a dry run without --execute')
    .option('--lost <BROKER,...>', 'brokers that are down and whose data is permanently lost', repeatable(brokerList))
    .option('--host <NAME,...>', 'like --lost, for all brokers with this broker.host', repeatable(commaList))
    .addOption(
      new Option(
        '--without-wal <FILE>',
        'let the stopped brokers of this properties file start without their lost WALs',
      ).conflicts(['lost', 'host', 'fromFiles']),
    )
    .option('--set-wal-aside', 'with --without-wal: give up a WAL that is outdated or corrupt')
    .addOption(
      new Option(
        '--from-files <DIRECTORY...>',
        'produce the records of these data directories to the cluster',
      ).conflicts(['lost', 'host']),
    )
    .option('--topic <NAME,...>', 'with --from-files: only these topics', repeatable(commaList))
    .option('--prefix <TEXT>', 'with --from-files: put this before the names of the topics')
    .option(
      '--include-deleted',
      'with --from-files: also copy the deleted records and topics that are still in the files',
    )
    .option('--execute', 'perform the recovery')
    .option('--json', 'print JSON');
  addConnectionOptions(command).action((options: RecoverOptions) => {
    const { withoutWal, setWalAside, fromFiles, topic, prefix } = options;
    if (setWalAside && withoutWal === undefined) command.error('error: --set-wal-aside needs --without-wal');
    if ((topic ?? prefix) !== undefined && !fromFiles) command.error('error: --topic and --prefix need --from-files');
    if (options.includeDeleted && !fromFiles) command.error('error: --include-deleted needs --from-files');
    if (withoutWal !== undefined) return recoverWithoutWal(withoutWal, options);
    return fromFiles ? recoverFromFiles(fromFiles, options) : withClient(options, (client) => recover(client, options));
  });
}

async function recover(client: KafkaClient, { lost = [], host = [], execute, json }: RecoverOptions): Promise<void> {
  const { clusterId } = await client.metadata([]);
  const named = [...lost];
  for (const name of host) named.push(...(await wholeHost(client, name)).ids);
  const plan = await runCommand(client, RECOVERY.plan, { brokers: named });
  const groups = execute ? [] : await groupsToRewind(client, plan);
  const planned: Outcome = { ...plan, clusterId, isDone: false, endedTransactions: 0, groups: groups ?? [] };
  const outcome = execute ? { ...planned, ...(await carryOut(client, plan)) } : planned;
  if (json) print(JSON.stringify(outcome));
  else print(recoveryReport(outcome, { named, isDryRun: !execute, knowsGroups: groups !== undefined }).join('\n\n'));
  if (execute && !outcome.isDone) process.exitCode = 1;
}

async function carryOut(client: KafkaClient, plan: RecoveryPlan): Promise<RecoveryOutcome> {
  try {
    return await recoverCluster(client, plan, (left) => progress(`Recovering ${counted(left, 'partition')}`));
  } finally {
    progress('');
  }
}
