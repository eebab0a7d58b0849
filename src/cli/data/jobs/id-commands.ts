/** The options of the commands that name a job by its id. */
import { type Command, InvalidArgumentError, Option } from 'commander';
import { PRIORITIES } from '../../../kafka-protocol/job-kinds.ts';
import { addConnectionOptions, withClient } from '../../connection-options.ts';
import { duration, jobTime, someText, wholeNumber } from '../../option-values.ts';
import type { ChangeOptions, GetOptions, ReplaceOptions } from './id-actions.ts';

const CHANGES = ['now', 'delay', 'runAt', 'priority', 'value'] as const;

export function addIdCommands(jobs: Command): void {
  const command = (name: string, description: string): Command =>
    addConnectionOptions(jobs.command(name).description(description))
      .argument('<TOPIC>')
      .argument('<ID>', 'the id with which the job was added', someText)
      .option('--key <TEXT>', "the job's key, if it has one")
      .addOption(
        new Option('--key-hex <HEX>', 'the same for a binary key, such as 0x00ff').argParser(hexBytes).conflicts('key'),
      )
      .option('--json', 'print JSON', false);
  const changeCommand = (verb: string, description: string): Command =>
    command(verb, `${description}; a dry run without --execute`)
      .addOption(new Option('--dry-run', 'only show the job (the default)').conflicts('execute'))
      .option('--offset <OFFSET>', 'the offset that the dry run has shown; a newer job is left alone', wholeNumber(0))
      .option('--execute', `${verb} it; needs --offset`)
      .hook('preAction', checkOffset);
  const actions = () => import('./id-actions.ts');

  command('get', 'show the job that has an id, also before any worker has started')
    .option('--group <GROUP>', 'its state in this group (default: the group that has got furthest)', someText)
    .action((topic: string, id: string, options: GetOptions) =>
      withClient(options, async (client) => (await actions()).getById(client, topic, id, options)),
    );
  changeCommand('cancel', 'cancel the job that has an id, in all groups').action(
    (topic: string, id: string, options: ChangeOptions) =>
      withClient(options, async (client) => (await actions()).cancelById(client, topic, id, options)),
  );
  changeCommand('replace', 'change the time, priority or value of the job that has an id')
    .addOption(new Option('--now', 'make it due at once').conflicts(['delay', 'runAt']))
    .addOption(
      new Option('--delay <DURATION>', 'make it due this long from now, such as 90s or 3d')
        .argParser(duration)
        .conflicts('runAt'),
    )
    .option('--run-at <TIME>', 'make it due at this time (2030-01-31T12:00:00Z)', jobTime)
    .addOption(new Option('--priority <PRIORITY>', 'its new priority').choices(PRIORITIES))
    .option('--value <TEXT>', 'its new value')
    .hook('preAction', checkChanges)
    .action((topic: string, id: string, options: ReplaceOptions) =>
      withClient(options, async (client) => (await actions()).replaceById(client, topic, id, options)),
    );
}

function hexBytes(text: string): Uint8Array {
  const digits = /^(?:0x)?((?:[\da-f]{2})+)$/i.exec(text)?.[1];
  if (digits === undefined)
    throw new InvalidArgumentError('Expected two hexadecimal digits for each byte, such as 0x00ff.');
  return Buffer.from(digits, 'hex');
}

function checkOffset(command: Command): void {
  const { execute, offset } = command.opts<ChangeOptions>();
  if (execute && offset === undefined)
    command.error('error: --execute requires --offset, so that it hits no newer job. To see it, run without --execute');
}

function checkChanges(command: Command): void {
  if (CHANGES.every((name) => command.getOptionValue(name) === undefined))
    command.error('error: say what to change, with --now, --delay, --run-at, --priority or --value');
}
