/** The options of `flotilla mirror`. */
import { type Command, InvalidArgumentError, Option } from 'commander';
import { addConnectionOptions, parseEndpoints, withClient } from '../../connection-options.ts';
import { commaList, duration, repeatable, someText } from '../../option-values.ts';
import type { PromoteOptions } from './promote.ts';
import type { RunOptions } from './run.ts';
import type { SourceOptions } from './source-client.ts';

const ALL = /^/;

export function addMirrorCommands(program: Command, tuneProcess: () => void): void {
  const mirror = program
    .command('mirror')
    .description('copy topics and groups from Kafka or another Flotilla, with their offsets');
  const command = (name: string, description: string): Command =>
    addConnectionOptions(mirror.command(name).description(description));
  const withSource = (name: string, description: string, fallback = ''): Command =>
    command(name, description)
      .option('--from <SERVERS>', `the source's brokers, as HOST:PORT,...${fallback}`, parseEndpoints)
      .option('--from-config <FILE>', "the source's client properties, for TLS and SASL");
  const asMirrored = ' (default: those that the mirror was given)';

  withSource('run', 'copy until it is stopped; it can be stopped at any time, and goes on where it was')
    .requiredOption('--topics <PATTERN>', "a regular expression for whole names, such as 'orders|refunds'", pattern)
    .addOption(
      new Option('--groups <PATTERN>', 'the same for the groups that read them').argParser(pattern).default(ALL, 'all'),
    )
    .option(
      '--accept-loss <TOPICS>',
      'go on with these topics although the source has removed records that they lack',
      repeatable(commaList),
    )
    .option('--acls', "follow the source's ACLs too, and name the users and quotas that cannot be copied", false)
    .option('--schemas <URL>', 'follow the schemas of this registry too, with their ids', someText)
    .option('--schemas-config <FILE>', 'properties for that registry, as in flotilla schemas import', someText)
    .hook('preAction', tuneProcess)
    .action((options: RunOptions) =>
      withClient(options, async (client) => (await import('./run.ts')).run(client, options)),
    );
  command('status', 'show the lag of each topic, and the state of each group; exits with 1 if something is wrong')
    .option('--json', 'print JSON', false)
    .action((options: SourceOptions & { json: boolean }) =>
      withClient(options, async (client) => (await import('./status.ts')).showStatus(client, options)),
    );
  withSource('promote', 'let the producers of a topic, or the consumers of a group, go on in this cluster', asMirrored)
    .argument('[TOPIC...]')
    .option(
      '--group <GROUP>',
      'promote this group (repeatable)',
      repeatable((text) => [someText(text)]),
    )
    .option('--ignore-other-topics', "leave behind the group's offsets in topics that are not mirrored", false)
    .addOption(
      new Option('--wait <DURATION>', 'how long to wait for the source to stop, and for the copy')
        .argParser(duration)
        .default(60_000, '60s'),
    )
    .option('--force', 'do not ask the source, which may be gone; records may then be missing, or be read again', false)
    .hook('preAction', expectSubject)
    .action((topics: string[], options: PromoteOptions) =>
      withClient(options, async (client) => (await import('./promote.ts')).promote(client, topics, options)),
    );
  withSource('copy-late', "append the records that have reached a promoted topic's source", asMirrored)
    .argument('<TOPIC>')
    .action((topic: string, options: SourceOptions) =>
      withClient(options, async (client) => (await import('./promote.ts')).copyLateRecords(client, topic, options)),
    );
}

/** A repeated option matches either pattern. */
function pattern(text: string, before?: RegExp): RegExp {
  if (text.includes(',') && !text.includes('{'))
    throw new InvalidArgumentError("Separate the names with |, as in 'orders|refunds'.");
  try {
    const own = `^(?:${new RegExp(text).source})$`;
    return new RegExp(before === undefined || before === ALL ? own : `${before.source}|${own}`, 's');
  } catch (error) {
    throw new InvalidArgumentError(`${(error as Error).message}. For any name, write '.*'.`);
  }
}

function expectSubject(command: Command): void {
  if (command.args.length === 0 && command.getOptionValue('group') === undefined)
    command.error('error: name a topic, or --group');
}
