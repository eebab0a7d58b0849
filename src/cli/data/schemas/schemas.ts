/** The options of `flotilla schemas`. */
import { type Command, InvalidArgumentError, Option } from 'commander';
import {
  COMPATIBILITY_LEVELS,
  REGISTRY_MODES,
  SCHEMA_ID_MAX,
  SCHEMA_TYPES,
  type SchemaReference,
} from '../../../std/schema-source.ts';
import { YES_OPTION } from '../../confirm-deletion.ts';
import { addConnectionOptions, withClient } from '../../connection-options.ts';
import { someText, wholeNumber } from '../../option-values.ts';
import {
  checkSchema,
  configureSchemas,
  deleteSchemas,
  diffSchemas,
  exportSchemas,
  importSchemas,
  listSchemas,
  registerSchema,
  showSchema,
} from './schema-actions.ts';

const JSON_OPTION = ['--json', 'print JSON', false] as const;
const VERSION = wholeNumber(1, SCHEMA_ID_MAX);

export function addSchemaCommands(program: Command): void {
  const schemas = program.command('schemas').description('manage the schema registry');
  addConnectionOptions(schemas.command('list').description('list the subjects with their latest versions'))
    .option('--deleted', 'include soft-deleted subjects', false)
    .option(...JSON_OPTION)
    .action((options) => withClient(options, (client) => listSchemas(client, options)));
  addConnectionOptions(schemas.command('show').description('print a schema'))
    .argument('[SUBJECT]')
    .argument('[VERSION]', 'default: the latest', VERSION)
    .option('--id <ID>', 'the schema with this id, instead of a subject', wholeNumber(0))
    .option(...JSON_OPTION)
    .hook('preAction', (command) => needOne(command, 'a SUBJECT or --id', command.args[0], command.opts().id))
    .action((subject, version, options) =>
      withClient(options, (client) => showSchema(client, options, subject, version)),
    );
  addSchemaFile(
    addConnectionOptions(schemas.command('register').description('register a file as the next version of a subject')),
  ).action((file, options) => withClient(options, (client) => registerSchema(client, options, file)));
  addSchemaFile(
    addConnectionOptions(
      schemas.command('check').description('exit with 1 if registering a file would break compatibility'),
    ),
  ).action((file, options) => withClient(options, (client) => checkSchema(client, options, file)));
  addConnectionOptions(schemas.command('diff').description('compare two versions of a subject'))
    .argument('<SUBJECT>')
    .argument('[FROM]', 'default: the version before TO', VERSION)
    .argument('[TO]', 'default: the latest', VERSION)
    .action((subject, from, to, options) => withClient(options, (client) => diffSchemas(client, subject, from, to)));
  addConnectionOptions(
    schemas
      .command('delete')
      .description('soft-delete a subject or one of its versions; records with its schemas stay readable'),
  )
    .argument('<SUBJECT>')
    .argument('[VERSION]', 'default: all', VERSION)
    .option('--permanent', 'also delete the schemas, so that their records can no longer be decoded', false)
    .option(...YES_OPTION)
    .action((subject, version, options) =>
      withClient(options, (client) => deleteSchemas(client, options, subject, version)),
    );
  addConnectionOptions(schemas.command('config').description('show or change the compatibility level and the mode'))
    .argument('[SUBJECT]', 'default: the whole registry')
    .addOption(
      inAnyCase(new Option('--compatibility <LEVEL>', 'what a new version is checked for'), COMPATIBILITY_LEVELS),
    )
    .addOption(inAnyCase(new Option('--mode <MODE>', 'READONLY rejects changes'), REGISTRY_MODES))
    .addOption(new Option('--reset', 'remove the level and the mode').conflicts(['compatibility', 'mode']))
    .option(...JSON_OPTION)
    .action((subject, options) => withClient(options, (client) => configureSchemas(client, options, subject)));
  addConnectionOptions(schemas.command('import').description("copy another registry's schemas, with their ids"))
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
    })
    .action((options) => withClient(options, (client) => importSchemas(client, options)));
  addConnectionOptions(schemas.command('export').description('print all schemas and settings as JSON')).action(
    (options) => withClient(options, (client) => exportSchemas(client)),
  );
}

function addSchemaFile(command: Command): Command {
  return command
    .argument('<FILE>')
    .option('-t, --topic <TOPIC>', 'use the subject TOPIC-value', someText)
    .option('-s, --subject <SUBJECT>', 'use this subject, such as TOPIC-key', someText)
    .addOption(inAnyCase(new Option('--type <TYPE>', "default: by the file's name and content"), SCHEMA_TYPES))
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

function inAnyCase(option: Option, words: readonly string[]): Option {
  return option.choices(words).argParser((text) => {
    if (words.includes(text.toUpperCase())) return text.toUpperCase();
    throw new InvalidArgumentError(`Allowed choices are ${words.join(', ')}.`);
  });
}

function collectReference(text: string, previous: readonly SchemaReference[] = []): SchemaReference[] {
  const [, name, subject, version = '-1'] = /^([^=]+)=(.+?)(?:@(\d+))?$/.exec(text) ?? [];
  if (subject === undefined) throw new InvalidArgumentError('Expected NAME=SUBJECT, or NAME=SUBJECT@VERSION.');
  return [...previous, { name: name!, subject, version: Number(version) }];
}
