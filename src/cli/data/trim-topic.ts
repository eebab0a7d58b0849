/** `flotilla topics trim`. It deletes up to the offsets that it showed, so records that arrive meanwhile are kept. */
import { type Command, Option } from 'commander';
import { visibleTopicConfigs } from '../../client/configs.ts';
import { delayModeIn } from '../../client/expect-delays.ts';
import type { KafkaClient } from '../../client/kafka-client.ts';
import { requireOffsets } from '../../client/list-offsets.ts';
import { nameOf, partitionsOf } from '../../client/topic-partition.ts';
import { deleteRecords, expectSameTopic, topicIdOf } from '../../client/topics.ts';
import { counted } from '../../std/counted.ts';
import { confirmDeletion, type DeletionOptions, YES_OPTION } from '../confirm-deletion.ts';
import { addConnectionOptions, withClient } from '../connection-options.ts';
import { partitionList, pointInTime, wholeNumber } from '../option-values.ts';
import { type Column, print, printError, table } from '../terminal.ts';

interface TrimOptions extends DeletionOptions {
  readonly all?: boolean;
  readonly before?: number;
  readonly beforeOffset?: number;
  readonly partition?: readonly number[];
  readonly dryRun: boolean;
  readonly json: boolean;
}

interface Cut {
  readonly partition: number;
  readonly start: number;
  readonly newStart: number;
  readonly end: number;
}

const CUTS: readonly Column<Cut>[] = [
  { title: 'PARTITION', align: 'right', text: ({ partition }) => `${partition}` },
  { title: 'START', align: 'right', text: ({ start }) => `${start}` },
  { title: 'NEW START', align: 'right', text: ({ newStart }) => `${newStart}` },
  { title: 'DELETES', align: 'right', text: ({ start, newStart }) => `${newStart - start}` },
  { title: 'KEEPS', align: 'right', text: ({ newStart, end }) => `${end - newStart}` },
];

export function addTrimCommand(topics: Command): void {
  const command = topics
    .command('trim')
    .description("delete a topic's oldest records, or all of them")
    .argument('<TOPIC>')
    .addOption(new Option('--all', 'delete all records').conflicts(['before', 'beforeOffset']))
    .option('--before <TIME>', 'delete the records before a time (2030-01-31T12:00Z) or an age (7d)', pointInTime)
    .addOption(
      new Option('--before-offset <OFFSET>', 'delete the records before this offset')
        .argParser(wholeNumber(0))
        .conflicts('before'),
    )
    .option('-p, --partition <N,...>', 'only these partitions', partitionList)
    .option('--dry-run', 'only show what would be deleted', false)
    .option(...YES_OPTION)
    .option('--json', 'print JSON', false);
  addConnectionOptions(command).action((topic: string, options: TrimOptions) => {
    if ((options.all ?? options.before ?? options.beforeOffset) === undefined)
      command.error('error: specify --all, --before or --before-offset');
    return withClient(options, (client) => trim(client, topic, options));
  });
}

async function trim(client: KafkaClient, topic: string, options: TrimOptions): Promise<void> {
  const { dryRun, json } = options;
  const topicId = await topicIdOf(client, topic);
  const cuts = await plan(client, topic, options);
  const configs = await visibleTopicConfigs(client, topic);
  checkConfigs(topic, configs);
  const records = cuts.reduce((sum, { start, newStart }) => sum + newStart - start, 0);
  const what = `${counted(records, 'record')} of ${topic}`;
  if (!json) print(`${table(CUTS, cuts)}\n`);
  if (delayModeIn(configs) !== 'false') await warnOfScheduled(client, topic, cuts);
  if (!dryRun && records > 0) {
    await confirmDeletion(what, options);
    await expectSameTopic(client, topic, topicId);
    await apply(client, topic, cuts);
  }
  if (json) print(JSON.stringify({ topic, records, partitions: cuts, isDone: !dryRun }));
  else print(dryRun ? `Dry run: ${what} would be deleted` : `Deleted ${what}`);
}

async function plan(client: KafkaClient, topic: string, options: TrimOptions): Promise<Cut[]> {
  const { before, beforeOffset } = options;
  const partitions = await partitionsOf(client, topic, options.partition);
  if (beforeOffset !== undefined && options.partition === undefined && partitions.length > 1)
    throw new Error(`Each partition of ${topic} has its own offsets, so --before-offset requires --partition`);
  const atTime = before === undefined ? undefined : await requireOffsets(client, partitions, before);
  const starts = await requireOffsets(client, partitions, 'earliest');
  const ends = await requireOffsets(client, partitions, 'latest');
  return partitions.map((each, index) => {
    const start = starts[index]!;
    const end = ends[index]!;
    const wanted = beforeOffset ?? atTime?.[index] ?? end;
    if (wanted > end)
      throw new Error(`${nameOf(each)} ends at offset ${end}, before ${wanted}. To empty it, use --all`);
    return { partition: each.partition, start, newStart: Math.max(start, wanted), end };
  });
}

function checkConfigs(topic: string, config: ReadonlyMap<string, string | null>): void {
  if (config.get('cleanup.policy')?.trim() === 'compact')
    throw new Error(`Topic ${topic} has cleanup.policy=compact. Trimming requires delete or compact,delete`);
  if (config.get('iceberg.enable') === 'true')
    printError('flotilla: The Iceberg table keeps its rows, and will lack deleted records that were not exported yet');
}

/** Records that cannot be read must not prevent the trim that removes them. */
async function warnOfScheduled(client: KafkaClient, topic: string, cuts: readonly Cut[]): Promise<void> {
  // Imported lazily, so that other commands do not load the codecs.
  const { countScheduled } = await import('../../client/consumer/count-scheduled.ts');
  const ranges = cuts.map(({ partition, start, newStart }) => ({ topic, partition, from: start, to: newStart }));
  const { count, isComplete } = await countScheduled(client, ranges).catch(() => ({ count: 0, isComplete: false }));
  const jobs = `${isComplete ? '' : 'at least '}${counted(count, 'scheduled job')}`;
  if (count > 0) printError(`flotilla: These records include ${jobs}, which would never run`);
  else if (!isComplete) printError('flotilla: These records may include scheduled jobs, which would never run');
}

async function apply(client: KafkaClient, topic: string, cuts: readonly Cut[]): Promise<void> {
  const targets = cuts
    .filter(({ start, newStart }) => newStart > start)
    .map(({ partition, newStart }) => ({ topic, partition, offset: newStart }));
  const outcomes = await deleteRecords(client, targets);
  const failure = outcomes.find((outcome) => outcome instanceof Error);
  if (failure === undefined) return;
  const trimmed = targets.filter((_, index) => !(outcomes[index] instanceof Error)).map(({ partition }) => partition);
  throw new Error(`${failure.message}. Partitions known to be trimmed: ${trimmed.join(', ') || 'none'}`);
}
