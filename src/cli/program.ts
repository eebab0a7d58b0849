/** The `flotilla` command. Except for `check`, `broker` and `storage`, it acts as an ordinary client of the cluster. */

import { Command, Help, type HelpConfiguration, type ParseOptionsResult } from 'commander';
import { COMMIT, VERSION } from '../std/version.ts';
import { addAclCommands } from './access/acls.ts';
import { addUserCommands } from './access/users.ts';
import { addMirrorCommands } from './change/mirror/mirror.ts';
import { addUpgradeCommand } from './change/upgrade.ts';
import { COMMAND_GROUPS } from './command-groups.ts';
import { addConnectionOptions, CONNECTION_HEADING } from './connection-options.ts';
import { addConfigCommands } from './data/configs.ts';
import { addConsumeCommand } from './data/consume.ts';
import { addGroupCommands } from './data/groups.ts';
import { addJobCommands } from './data/jobs/jobs.ts';
import { addLakeCommands } from './data/lake.ts';
import { addProduceCommand } from './data/produce.ts';
import { addScheduleCommands } from './data/schedules.ts';
import { addSchemaCommands } from './data/schemas/schemas.ts';
import { addTopicCommands } from './data/topics.ts';
import { addTransactionCommands } from './data/transactions.ts';
import { EXAMPLES, FIRST_EXAMPLES } from './examples.ts';
import { addBackupCommands } from './repair/backup.ts';
import { addRecoverCommand } from './repair/recover.ts';
import { addRestoreCommand } from './repair/restore.ts';
import { addStorageCommands } from './repair/storage.ts';
import { addLocalCommand } from './run/local.ts';
import { addCompletionCommands } from './setup/completion.ts';
import { addProfileCommands } from './setup/profiles.ts';
import { printError } from './terminal.ts';
import { addClusterCommands } from './watch/cluster.ts';
import { addConsoleCommand } from './watch/console.ts';
import { addDoctorCommand } from './watch/doctor.ts';
import { addResolveTraceCommand } from './watch/resolve-trace.ts';

/** `runBroker` gets the arguments of flotilla-broker. `tuneProcess` prepares for passing records on without end. */
export function createProgram(runBroker: (...args: readonly string[]) => void, tuneProcess = (): void => {}): Command {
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
  addJobCommands(program);
  addScheduleCommands(program);
  addTransactionCommands(program);
  addConfigCommands(program);
  addClusterCommands(program);
  addConsoleCommand(program);
  addDoctorCommand(program);
  addResolveTraceCommand(program);
  addUpgradeCommand(program);
  addMirrorCommands(program, tuneProcess);
  addAclCommands(program);
  addUserCommands(program);
  addLakeCommands(program);
  addRecoverCommand(program);
  addRestoreCommand(program);
  addBackupCommands(program);
  addStorageCommands(program);
  addProfileCommands(program);
  program
    .command('check')
    .description("validate a broker's properties file without starting it")
    .argument('<FILE>', 'the file, or "container" for the KAFKA_* variables')
    .action((file: string) => runBroker('--check', file));
  program
    .command('broker')
    .description('run a broker, or several (brokers.per.host), like flotilla-broker')
    .argument('<FILE>', 'its properties file, or "container" for the KAFKA_* variables')
    .action((file: string) => runBroker(file));
  addCompletionCommands(program);
  groupCommands(program);
  addHelp(program);
  return program;
}

function groupCommands(program: Command): void {
  for (const [heading, names] of Object.entries(COMMAND_GROUPS)) {
    for (const command of program.commands) if (names.includes(command.name())) command.helpGroup(heading);
  }
  program.commandsGroup(Object.keys(COMMAND_GROUPS).at(-1)!).helpCommand(true);
}

const HELP_LAYOUT: HelpConfiguration = {
  minWidthToWrap: 30,
  optionDescription: (option) => new Help().optionDescription(option).replace(/ \(default: (false|\[\])\)$/, ''),
  /** A command's own options come first. */
  groupItems(...args) {
    const groups = [...new Help().groupItems(...args)];
    return new Map(groups.sort(([a], [b]) => Number(a === CONNECTION_HEADING) - Number(b === CONNECTION_HEADING)));
  },
};

/** Gives a command and all below it their examples, and makes usage errors point to the command's own help. */
function addHelp(command: Command, path: string = command.name()): void {
  const subject = command.commands.length > 0 ? 'the commands' : 'the options and examples';
  command.configureHelp(HELP_LAYOUT);
  command.showHelpAfterError(`(${path} --help shows ${subject})`).addHelpText('after', () => {
    const examples = command.parent === null ? FIRST_EXAMPLES : examplesOf(command, path);
    return examples.length === 0 ? '' : ['\nExamples:', ...examples].join('\n  ');
  });
  for (const each of command.commands) addHelp(each, `${path} ${each.name()}`);
}

function examplesOf({ commands }: Command, path: string): string[] {
  if (commands.length === 0) return EXAMPLES.filter((example) => `${example} `.includes(`${path} `));
  return commands.flatMap((each) => examplesOf(each, `${path} ${each.name()}`).slice(0, 1));
}

const QUEUES_HINT = [
  'A queue is a topic, and its workers are a share group:',
  '  flotilla groups list      shows the groups and their backlogs',
  '  flotilla jobs --help      shows how to see, cancel, move, retry and discard single jobs',
].join('\n');

/** Accepts connection options before the command, as in `flotilla -b HOST topics list`, by moving them after it. */
class RootCommand extends Command {
  override parseOptions(args: string[]): ParseOptionsResult {
    const flags = addConnectionOptions(new Command()).options.flatMap(({ long, short }) => [long, short]);
    const rest = [...args];
    const names: string[] = [];
    const moved: string[] = [];
    let command: Command = this;
    while (command.commands.length > 0 && rest.length > 0) {
      const word = rest[0]!;
      const flag = /^(--[^=]+|-\w)/.exec(word)?.[0];
      if (flag !== undefined && flags.includes(flag)) {
        moved.push(...rest.splice(0, flag === word ? 2 : 1));
        continue;
      }
      const next = command.commands.find((each) => [each.name(), ...each.aliases()].includes(word));
      if (next === undefined) break;
      names.push(rest.shift()!);
      command = next;
    }
    if (command === this && /^queues?$/.test(rest[0] ?? ''))
      this.error(`error: unknown command '${rest[0]}'\n${QUEUES_HINT}`);
    // Without a complete command, help or an error about the command follows, and the options would only obscure it.
    return super.parseOptions([...names, ...(command.commands.length === 0 ? moved : []), ...rest]);
  }
}
