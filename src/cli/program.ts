/** The command `flotilla`: a cluster from the outside, as any client sees it, and the start of one broker. */
import { Command } from 'commander';
import { VERSION } from '../std/version.ts';
import { addAclCommands } from './acls.ts';
import { addBackupCommands } from './backup.ts';
import { addClusterCommands } from './cluster.ts';
import { addCompletionCommands } from './completion.ts';
import { addConfigCommands } from './configs.ts';
import { addConsoleCommand } from './console.ts';
import { addConsumeCommand } from './consume.ts';
import { addDoctorCommand } from './doctor.ts';
import { addGroupCommands } from './groups.ts';
import { addLakeCommands } from './lake.ts';
import { addProduceCommand } from './produce.ts';
import { addRecoverCommand } from './recover.ts';
import { addRestoreCommand } from './restore.ts';
import { addTopicCommands } from './topics.ts';
import { addTransactionCommands } from './transactions.ts';
import { addUpgradeCommand } from './upgrade.ts';
import { addUserCommands } from './users.ts';

/** `runBroker` gets the arguments of flotilla-broker. */
export function createProgram(runBroker: (...args: readonly string[]) => void): Command {
  const program = new Command('flotilla')
    .description('Works with Flotilla clusters, and any other that speaks the Kafka protocol.')
    .version(VERSION)
    .showHelpAfterError('(flotilla help shows the commands)')
    .exitOverride();
  addTopicCommands(program);
  addProduceCommand(program);
  addConsumeCommand(program);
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
  program
    .command('check')
    .description("says what is wrong with a broker's file of properties, and starts nothing")
    .argument('<FILE>')
    .action((file: string) => runBroker('--check', file));
  program
    .command('broker')
    .description('runs one broker, as flotilla-broker does')
    .argument('<FILE>')
    .action((file: string) => runBroker(file));
  addCompletionCommands(program);
  return program;
}
