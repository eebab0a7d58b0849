/** The options of `flotilla produce`. */
import { type Command, InvalidArgumentError, Option } from 'commander';
import { PRIORITIES } from '../../kafka-protocol/job-kinds.ts';
import type { RecordHeader } from '../../kafka-protocol/record-cursor.ts';
import { addConnectionOptions, type ConnectionOptions, withClient } from '../connection-options.ts';
import { commaList, duration, jobTime, keyAndValue, separatorText, someText, wholeNumber } from '../option-values.ts';
import { print } from '../terminal.ts';
import type { Production } from './produce-input.ts';

type ProduceOptions = ConnectionOptions & Omit<Production, 'topic' | 'file'> & { readonly json?: boolean };

/** The options that apply only to some input formats. */
const FORMATS_OF: Readonly<Record<string, readonly Production['input'][]>> = {
  'key-separator': ['lines'],
  'skip-lines': ['lines', 'json', 'csv'],
  timestamps: ['json'],
  'key-column': ['csv'],
  'value-column': ['csv'],
  columns: ['csv'],
  delimiter: ['csv'],
};

export function addProduceCommand(program: Command): void {
  const command = program
    .command('produce')
    .description('write a file or standard input to a topic')
    .argument('<TOPIC>', 'an existing topic')
    .argument('[FILE]', 'checked completely before any of it is written (default: standard input)')
    .addOption(
      new Option(
        '--input <FORMAT>',
        'lines: one value per line; json: the output of consume --json; csv: one JSON object per row; whole: all input as one value',
      )
        .choices(['lines', 'json', 'csv', 'whole'])
        .default('lines'),
    )
    .addOption(
      new Option('-k, --key <TEXT>', 'the key of every record')
        .argParser((text) => Buffer.from(text))
        .conflicts(['keySeparator', 'keyColumn']),
    )
    .option(
      '--key-separator <TEXT>',
      'split each line into a key and a value at this text; \\t is a tab',
      separatorText,
    )
    .option('--schema <SUBJECT[@VERSION]>', 'encode each value, given as JSON, with this schema', someText)
    .option('--key-schema <SUBJECT[@VERSION]>', 'the same for each key', someText)
    .option('--message <NAME>', "the Protobuf message of --schema (default: the topic's, or the first)", someText)
    .option('--key-message <NAME>', 'the same for --key-schema', someText)
    .option('-H, --header <NAME=VALUE>', 'add a header to every record (repeatable)', collectHeader)
    .option('-p, --partition <N>', 'write to this partition instead of partitioning by key', wholeNumber(0))
    .addOption(
      new Option('--delay <DURATION>', 'share groups get each record only after this long, such as 90s or 3d')
        .argParser(duration)
        .conflicts('runAt'),
    )
    .option('--run-at <TIME>', 'share groups get the records only from this time on (2030-01-31T12:00:00Z)', jobTime)
    .addOption(
      new Option('--priority <PRIORITY>', 'share groups get records of a higher priority first').choices(PRIORITIES),
    )
    .addOption(
      new Option(
        '--timestamps <CHOICE>',
        'with --input json; now: the current time; keep: also those that retention deletes at once (default: keep them, and stop at such a record)',
      ).choices(['keep', 'now']),
    )
    .option('--encoding <NAME>', 'such as windows-1252; binary converts nothing and keeps blank lines', parseEncoding)
    .option('--skip-lines <N>', 'ignore the first N lines', wholeNumber(0))
    .addOption(
      new Option('-z, --compression <CODEC>', 'compress the batches').choices(['none', 'gzip', 'zstd']).default('none'),
    )
    .option('--json', 'print the written offsets as JSON')
    .optionsGroup('With --input csv:')
    .option('--key-column <NAME>', 'take the key from this column', someText)
    .option('--value-column <NAME>', 'take the value from this column instead of the whole row', someText)
    .option('--columns <NAME,...>', 'the column names, if there is no header row', commaList)
    .option('--delimiter <TEXT>', 'the text between cells (default: comma, semicolon, tab or |)', separatorText)
    .optionsGroup('')
    .hook('preAction', checkFormat);
  addConnectionOptions(command).action((topic: string, file: string | undefined, options: ProduceOptions) =>
    withClient(options, async (client) => {
      // Imported lazily, so that other commands do not load the codecs.
      const { produceInput } = await import('./produce-input.ts');
      const tally = await produceInput(client, { ...options, topic, file: file ?? '-' });
      const { records, partitions } = tally;
      print(options.json ? JSON.stringify({ topic, records, partitions }) : tally.describeSuccess(topic));
    }),
  );
}

function checkFormat(command: Command): void {
  const { input, encoding, schema, keySchema, message, keyMessage } = command.opts<ProduceOptions>();
  if (message && !schema) command.error('error: --message requires --schema');
  if (keyMessage && !keySchema) command.error('error: --key-message requires --key-schema');
  for (const option of command.options) {
    const formats = FORMATS_OF[option.name()];
    if (formats?.includes(input) === false && command.getOptionValue(option.attributeName()) !== undefined)
      command.error(`error: ${option.long} requires --input ${formats.join(' or ')}`);
  }
  if (encoding === 'binary' && (input === 'csv' || input === 'json'))
    command.error('error: --encoding binary requires --input lines or whole');
}

function collectHeader(text: string, previous: readonly RecordHeader[] = []): RecordHeader[] {
  const [key, value] = keyAndValue(text);
  return [...previous, { key, value: Buffer.from(value) }];
}

function parseEncoding(text: string): string {
  try {
    return text === 'binary' ? text : new TextDecoder(text).encoding;
  } catch {
    throw new InvalidArgumentError(
      'Expected binary, or an encoding such as utf-8, utf-16le, windows-1252 or shift_jis.',
    );
  }
}
