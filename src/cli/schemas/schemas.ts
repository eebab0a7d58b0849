/** The options of `flotilla schemas`. The commands' code is loaded when one of them runs. */
import { type Command, InvalidArgumentError, Option } from 'commander';
import type { KafkaClient } from '../../client/kafka-client.ts';
import { COMPATIBILITY_LEVELS, REGISTRY_MODES, SCHEMA_TYPES, type SchemaReference } from '../../std/schema-source.ts';
import { YES_OPTION } from '../confirm-deletion.ts';
import { addConnectionOptions, type ConnectionOptions, withClient } from '../connection-options.ts';
import { someText, wholeNumber } from '../option-values.ts';
import type * as Actions from './schema-actions.ts';

const JSON_OPTION = ['--json', 'print JSON', false] as const;
const VERSION = wholeNumber(1, 2 ** 31 - 1);

export function addSchemaCommands(program: Command): void {
  const schemas = program.command('schemas').description('manage the schema registry');
  const add = (name: keyof typeof Actions.ACTIONS, description: string): Command =>
    addConnectionOptions(schemas.command(name).description(description)).action(async function (this: Command) {
      const { ACTIONS } = await import('./schema-actions.ts');
      const run = ACTIONS[name] as (client: KafkaClient, options: unknown, ...operands: unknown[]) => Promise<void>;
      const options = this.opts<ConnectionOptions>();
      await withClient(options, (client) => run(client, options, ...this.processedArgs));
    });

  add('list', 'list the subjects with their latest versions')
    .option('--deleted', 'include soft-deleted subjects', false)
    .option(...JSON_OPTION);
  add('show', 'print a schema')
    .argument('[SUBJECT]')
    .argument('[VERSION]', 'default: the latest', VERSION)
    .option('--id <ID>', 'the schema with this id, instead of a subject', wholeNumber(0))
    .option(...JSON_OPTION)
    .hook('preAction', (command) => needOne(command, 'a SUBJECT or --id', command.args[0], command.opts().id));
  addSchemaFile(add('register', 'register a file as the next version of a subject'));
  addSchemaFile(add('check', 'exit with 1 if registering a file would break compatibility'));
  add('diff', 'compare two versions of a subject')
    .argument('<SUBJECT>')
    .argument('[FROM]', 'default: the version before TO', VERSION)
    .argument('[TO]', 'default: the latest', VERSION);
  add('delete', 'soft-delete a subject or one of its versions; records with its schemas stay readable')
    .argument('<SUBJECT>')
    .argument('[VERSION]', 'default: all', VERSION)
    .option('--permanent', 'also delete the schemas, so that their records can no longer be decoded', false)
    .option(...YES_OPTION);
  add('config', 'show or change the compatibility level and the mode')
    .argument('[SUBJECT]', 'default: the whole registry')
    .addOption(choice('--compatibility <LEVEL>', 'what a new version is checked for', COMPATIBILITY_LEVELS))
    .addOption(choice('--mode <MODE>', 'READONLY rejects changes', REGISTRY_MODES))
    .addOption(new Option('--reset', 'remove the level and the mode').conflicts(['compatibility', 'mode']))
    .option(...JSON_OPTION);
  add('import', "copy another registry's schemas, with their ids")
    .option('--from <URL>', 'the registry to read', someText)
    .option('--from-config <FILE>', 'properties for it: basic.auth.user.info, bearer.auth.token and ssl.*', someText)
    .option('--from-topic <TOPIC>', "a copy of a registry's topic in this cluster, such as _schemas", someText)
    .option('--from-file <FILE>', 'the output of flotilla schemas export', someText)
    .option('--dry-run', 'only check', false)
    .option('--force', 'reuse the ids of schemas that were deleted permanently in this cluster', false)
    .option(...JSON_OPTION)
    .hook('preAction', (command) => {
      const { from, fromTopic, fromFile } = command.opts();
      needOne(command, '--from, --from-topic or --from-file', from, fromTopic, fromFile);
    });
  add('export', 'print all schemas and settings as JSON');
}

function addSchemaFile(command: Command): void {
  command
    .argument('<FILE>')
    .option('-t, --topic <TOPIC>', 'use the subject TOPIC-value', someText)
    .option('-s, --subject <SUBJECT>', 'use this subject, such as TOPIC-key', someText)
    .addOption(choice('--type <TYPE>', "default: by the file's name and content", SCHEMA_TYPES))
    .option(
      '--reference <NAME=SUBJECT[@VERSION]>',
      'a registered schema that the file uses under NAME (repeatable)',
      collectReference,
    )
    .option(...JSON_OPTION)
    .hook('preAction', () => needOne(command, '--topic or --subject', command.opts().topic, command.opts().subject));
}

function needOne(command: Command, names: string, ...values: readonly unknown[]): void {
  if (values.filter((value) => value !== undefined).length !== 1) command.error(`error: specify either ${names}`);
}

/** In any case. */
function choice(flags: string, description: string, words: readonly string[]): Option {
  return new Option(flags, description).choices(words).argParser((text) => {
    if (words.includes(text.toUpperCase())) return text.toUpperCase();
    throw new InvalidArgumentError(`Allowed choices are ${words.join(', ')}.`);
  });
}

function collectReference(text: string, previous: readonly SchemaReference[] = []): SchemaReference[] {
  const [, name, subject, version = '-1'] = /^([^=]+)=(.+?)(?:@(\d+))?$/.exec(text) ?? [];
  if (subject === undefined) throw new InvalidArgumentError('Expected NAME=SUBJECT, or NAME=SUBJECT@VERSION.');
  return [...previous, { name: name!, subject, version: Number(version) }];
}
