/** The `flotilla` command. Except for `check` and `broker`, it acts as an ordinary client of the cluster. */

import type { Command } from 'commander';
import { COMMIT, VERSION } from '../std/version.ts';
import { addAclCommands } from './acls.ts';
import { addHelp } from './add-help.ts';
import { addBackupCommands } from './backup.ts';
import { addClusterCommands } from './cluster.ts';
import { addCompletionCommands } from './completion.ts';
import { addConfigCommands } from './configs.ts';
import { addConsoleCommand } from './console.ts';
import { addConsumeCommand } from './consume.ts';
import { addDoctorCommand } from './doctor.ts';
import { addGroupCommands } from './groups.ts';
import { addLakeCommands } from './lake.ts';
import { addLocalCommand } from './local.ts';
import { addProduceCommand } from './produce.ts';
import { addProfileCommands } from './profiles.ts';
import { addRecoverCommand } from './recover.ts';
import { addRestoreCommand } from './restore.ts';
import { RootCommand } from './root-command.ts';
import { addSchemaCommands } from './schemas/schemas.ts';
import { printError } from './terminal.ts';
import { addTopicCommands } from './topics.ts';
import { addTransactionCommands } from './transactions.ts';
import { addUpgradeCommand } from './upgrade.ts';
import { addUserCommands } from './users.ts';

/** `runBroker` gets the arguments of flotilla-broker. */
export function createProgram(runBroker: (...args: readonly string[]) => void): Command {
  const program = new RootCommand('flotilla')
    .description('Manage Flotilla clusters and other clusters that speak the Kafka protocol.')
    .version(VERSION)
    .exitOverride((exit) => {
      // Scripts expect the version alone on standard output.
      if (exit.code === 'commander.version' && COMMIT !== undefined) printError(`commit ${COMMIT}`);
      throw exit;
    });
  addLocalCommand(program);
  addTopicCommands(program);
  addProduceCommand(program);
  addConsumeCommand(program);
  addSchemaCommands(program);
  addGroupCommands(program);
  addTransactionCommands(program);
  addConfigCommands(program);
  addClusterCommands(program);
  addConsoleCommand(program);
  addDoctorCommand(program);
  addUpgradeCommand(program);
  addAclCommands(program);
  addUserCommands(program);
  addLakeCommands(program);
  addRecoverCommand(program);
  addRestoreCommand(program);
  addBackupCommands(program);
  addProfileCommands(program);
  program
    .command('check')
    .description("validate a broker's properties file without starting it")
    .argument('<FILE>')
    .action((file: string) => runBroker('--check', file));
  program
    .command('broker')
    .description('run a broker, or several (brokers.per.host), like flotilla-broker')
    .argument('<FILE>')
    .action((file: string) => runBroker(file));
  addCompletionCommands(program);
  addHelp(program);
  return program;
}
