/** `flotilla consume`: prints the records of topics. Without `--group`, it joins no group and commits nothing. */
import { type Command, InvalidArgumentError, Option } from 'commander';
import type { KafkaClient } from '../../client/kafka-client.ts';
import { ISOLATION_LEVELS } from '../../client/list-offsets.ts';
import { partitionsOf } from '../../client/topic-partition.ts';
import { nodeClock } from '../../node/node-time.ts';
import { counted } from '../../std/counted.ts';
import { addConnectionOptions, type ConnectionOptions, withClient } from '../connection-options.ts';
import { partitionList, separatorText, someText, timeOf, wholeNumber } from '../option-values.ts';
import { hint } from '../terminal.ts';
import { type Bound, consumeRanges, type RangeOptions } from './consume-ranges.ts';
import { lastRanges } from './last/last-ranges.ts';
import { type PrintOptions, RecordPrinter } from './record-printer.ts';

interface ConsumeOptions extends ConnectionOptions, RangeOptions, PrintOptions {
  readonly partition?: readonly number[];
  readonly group?: string;
  readonly last?: number;
}

export function addConsumeCommand(program: Command): void {
  const bytes = (text: string): Buffer => Buffer.from(text);
  const command = program
    .command('consume')
    .description('print the records of topics')
    .argument('<TOPIC...>')
    .option('--from <POSITION>', 'earliest, latest, an offset, a time (2030-01-31T12:00Z) or an age (15m)', parseBound)
    .option('--until <POSITION>', 'stop before this offset, time or age', parseBound)
    .addOption(
      new Option('--last <N>', 'the last N records of each partition, or the last N matches of --key and --contains')
        .argParser(wholeNumber(0))
        .conflicts('from'),
    )
    .addOption(new Option('-f, --follow', 'wait for new records; starts at the end by default').conflicts('until'))
    .addOption(
      new Option('-g, --group <GROUP>', 'join this consumer group, resume at its offsets, and commit what is printed')
        .argParser(someText)
        .conflicts(['partition', 'key', 'contains', 'last']),
    )
    .option('-p, --partition <N,...>', 'only these partitions', partitionList)
    .option('-k, --key <TEXT>', 'only records with this key', bytes)
    .option('--contains <TEXT>', 'only records with this text in the key, the value or a header', bytes)
    .option('-n, --limit <N>', 'stop after N records', wholeNumber(1))
    .addOption(
      new Option('--isolation <LEVEL>', 'read_uncommitted includes open and aborted transactions')
        .choices(Object.keys(ISOLATION_LEVELS))
        .default('read_committed'),
    )
    .option('--decode', 'print keys and values that name a schema as JSON (default on a terminal, unless --json)')
    .option('--no-decode', 'print them as they are stored')
    .addOption(
      new Option('--message <NAME>', 'decode Protobuf values without indexes as this message')
        .argParser(someText)
        .implies({ decode: true }),
    )
    .addOption(new Option('--key-message <NAME>', 'the same for keys').argParser(someText).implies({ decode: true }))
    .option('--key-separator <TEXT>', 'print only the key and value, separated by this text', separatorText)
    .addOption(new Option('--json', 'print each record as one line of JSON').conflicts('keySeparator'));
  addConnectionOptions(command).action((topics: string[], options: Omit<ConsumeOptions, 'topics'>) =>
    withClient(options, (client) => consume(client, { ...options, topics: [...new Set(topics)] })),
  );
}

function parseBound(text: string): Bound {
  if (text === 'earliest' || text === 'latest') return text;
  const bound = /^\d{1,15}$/.test(text) ? { offset: Number(text) } : timeOf(text, nodeClock.wallMs());
  if (bound !== undefined) return bound;
  throw new InvalidArgumentError(
    'Expected earliest, latest, an offset, a time such as 2030-01-31T12:00:00Z, or an age such as 90s, 15m, 2h or 7d.',
  );
}

async function consume(client: KafkaClient, options: ConsumeOptions): Promise<void> {
  const { topics, group, follow, last } = options;
  const partitions = (await Promise.all(topics.map((topic) => partitionsOf(client, topic, options.partition)))).flat();
  const printer = new RecordPrinter(client, options);
  const following = `Following ${topics.join(', ')}; press Ctrl-C to stop`;
  if (group === undefined) {
    const ranges =
      last === undefined
        ? await consumeRanges(client, partitions, options)
        : await lastRanges(client, partitions, { ...options, last }, (windows) => printer.find(windows));
    if (follow) hint(following);
    if (await printer.print(ranges))
      hint(`${counted(printer.printed, 'record')} in ${counted(ranges.length, 'partition')}`);
    return;
  }
  if (follow) hint(following);
  const { consumeAsGroup } = await import('./consume-as-group.ts');
  await consumeAsGroup(client, printer, { ...options, group });
  if (!follow) hint(`${counted(printer.printed, 'record')} read as ${group}`);
}
