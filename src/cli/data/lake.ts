import { type Command, InvalidArgumentError } from 'commander';
import type { Export, ExportCommit, RejectReason, RewindTarget } from '../../admin-api/lake.ts';
import { describeSplit, LAKE } from '../../admin-api/lake.ts';
import { exportsOf } from '../../client/admin/lake.ts';
import { notExported, runCommand } from '../../client/admin/run-command.ts';
import { alterConfigs, ownConfigs } from '../../client/configs.ts';
import type { KafkaClient } from '../../client/kafka-client.ts';
import { requireOffsets } from '../../client/list-offsets.ts';
import { partitionsOf } from '../../client/topic-partition.ts';
import { nodeClock } from '../../node/node-time.ts';
import { flotillaCommand } from '../../std/command-text.ts';
import { counted } from '../../std/counted.ts';
import { sizeText } from '../../std/size-text.ts';
import { addConnectionOptions, type ConnectionOptions, withClient } from '../connection-options.ts';
import { timeOf } from '../option-values.ts';
import { type Column, print, printable, progress, show, style, table } from '../terminal.ts';
import { verifyLake } from './verify-lake.ts';

type Shown = ConnectionOptions & { readonly json: boolean };

export function addLakeCommands(program: Command): void {
  const lake = program.command('lake').description('manage the export of topics to Iceberg tables');
  const command = (name: string, description: string): Command =>
    addConnectionOptions(lake.command(name).description(description)).option('--json', 'print JSON', false);

  command('status', 'list tables and their lag; exit code 1 if one cannot be written')
    .argument('[TOPIC]', 'show only this topic, with its last commits')
    .action((topic: string | undefined, options: Shown) =>
      withClient(options, (client) => status(client, topic, options)),
    );
  command('trigger', 'export now, without waiting for the commit interval')
    .argument('<TOPIC>')
    .action((topic: string, options: Shown) =>
      withClient(options, async (client) => {
        await runCommand(client, LAKE.trigger, {}, topic);
        say(options, { topic }, `${topic} is being exported`);
      }),
    );
  for (const [name, value, description, done] of [
    ['pause', 'true', 'pause the export; retention keeps records until they are exported', 'is paused'],
    ['resume', null, 'resume a paused export', 'is being exported again'],
  ] as const) {
    command(name, description)
      .argument('<TOPIC>')
      .action((topic: string, options: Shown) =>
        withClient(options, async (client) => {
          if ((await ownConfigs(client, topic))['iceberg.enable'] !== 'true') throw notExported(topic);
          await alterConfigs(client, { kind: 'topic', name: topic }, [{ name: 'iceberg.pause', value }]);
          say(options, { topic }, `${topic} ${done}`);
        }),
      );
  }
  command('rewind', 'restart the export at other offsets; a dry run without --yes')
    .argument('<TOPIC>')
    .requiredOption(
      '--to <OFFSETS>',
      'earliest, latest, PARTITION:OFFSET,..., a time (2030-01-31T12:00:00Z) or an age (24h)',
      parseOffsets,
    )
    .option('--yes', 'perform the rewind', false)
    .action((topic: string, options: Shown & { to: RewindTarget | number; yes: boolean }) =>
      withClient(options, (client) => rewind(client, topic, options)),
    );
  command('rejects', 'count the records in the dead-letter table by reason')
    .argument('<TOPIC>')
    .action((topic: string, options: Shown) =>
      withClient(options, async (client) => {
        const { reasons, isComplete } = await runCommand(client, LAKE.rejects, {}, topic);
        const text =
          reasons.length === 0 && isComplete ? `${topic} has no dead-letter records` : table(REJECTS, reasons);
        say(
          options,
          { topic, reasons, isComplete },
          isComplete ? text : `${text}\nThe counts are partial: there are more dead-letter records`,
        );
      }),
    );
  command('replay', 'move dead-letter records that now fit into the table; safe to repeat')
    .argument('<TOPIC>')
    .action((topic: string, options: Shown) =>
      withClient(options, async (client) => {
        progress(`Replaying the dead-letter records of ${topic}`);
        const result = await runCommand(client, LAKE.replay, {}, topic);
        const { replayed, rejects } = result;
        say(
          options,
          { topic, ...result },
          `${topic}: ${replayed} records are in the table now, ${rejects} still do not fit`,
        );
      }),
    );
  command('verify', 'compare a table with its topic, offset by offset; exit code 1 if they differ')
    .argument('<TOPIC>')
    .option('--unique <FIELD>', 'also check that no two rows have the same value in this JSON field or column')
    .action((topic: string, options: Shown) => withClient(options, (client) => verifyLake(client, topic, options)));
}

const REJECTS: readonly Column<RejectReason>[] = [
  { title: 'RECORDS', align: 'right', text: ({ records }) => `${records}` },
  { title: 'OLDEST', text: ({ partition, offset }) => `${partition}@${offset}` },
  { title: 'REASON', text: ({ reason }) => reason },
];

const EXPORTS: readonly Column<Export>[] = [
  { title: 'TOPIC', text: ({ topic }) => topic },
  {
    title: 'STATE',
    text: ({ state }) => state,
    format: ({ state }) => (state === 'failing' ? 'red' : state === 'paused' ? 'yellow' : undefined),
  },
  { title: 'LAG', align: 'right', text: ({ lagRecords }) => `${lagRecords}` },
  { title: 'BEHIND', align: 'right', text: ({ lagMs }) => duration(lagMs) },
  {
    title: 'COMPLETE UNTIL',
    text: ({ completeUntilMs }) => (completeUntilMs === undefined ? '-' : timeText(completeUntilMs)),
  },
  { title: 'TABLE', text: ({ location }) => location ?? '-' },
];

const COMMITS: readonly Column<ExportCommit>[] = [
  { title: 'COMMITTED', text: ({ timeMs }) => timeText(timeMs) },
  { title: 'ROWS', align: 'right', text: ({ rows }) => `${rows}` },
  { title: 'SIZE', align: 'right', text: ({ bytes }) => sizeText(bytes) },
  { title: 'DURATION', align: 'right', text: ({ durationMs }) => `${durationMs} ms` },
];

function timeText(timeMs: number): string {
  return new Date(timeMs).toISOString().replace(/\.\d+Z$/, 'Z');
}

async function status(client: KafkaClient, only: string | undefined, options: Shown): Promise<void> {
  const { brokers } = await client.metadata([]);
  const exports = (await Promise.all(brokers.map(({ nodeId }) => exportsOf(client, nodeId))))
    .flatMap((answer) => {
      if (answer.obstacle !== undefined) throw new Error(answer.obstacle);
      return answer.exports;
    })
    .filter(({ topic }) => only === undefined || topic === only)
    .sort((some, other) => (some.topic < other.topic ? -1 : 1));
  if (only !== undefined && exports.length === 0) {
    if ((await ownConfigs(client, only))['iceberg.enable'] !== 'true') throw notExported(only);
    throw new Error(`No broker is exporting ${only} right now. Its partition 0 may have no leader: flotilla doctor`);
  }
  if (exports.length === 0 && !options.json) {
    print('No topic is exported. To export one: flotilla topics alter TOPIC iceberg.enable=true');
    return;
  }
  show(options, exports, EXPORTS);
  const commits = exports[0]?.lastCommits ?? [];
  if (only !== undefined && !options.json && commits.length > 0) print(`\n${table(COMMITS, commits)}`);
  if (!options.json)
    for (const each of exports) for (const note of notesOn(each)) print(`\n${style('yellow', each.topic)}: ${note}`);
  const failing = exports.filter(({ problem }) => problem !== undefined);
  if (!options.json) for (const { topic, problem } of failing) print(`\n${style('red', topic)}: ${problem}`);
  if (failing.length > 0) process.exitCode = 1;
}

function* notesOn({ topic, deadLetters, omittedFields, splitFields, ignoredMode }: Export): Generator<string> {
  if (deadLetters > 0) {
    const command = flotillaCommand('lake', 'rejects', { operand: topic });
    yield `${counted(deadLetters, 'record is', 'records are')} in the dead-letter table. To see why: ${command}`;
  }
  if (omittedFields.length > 0) {
    yield `These fields are not exported, because their columns were dropped: ${printable(omittedFields.join(', '))}`;
  }
  for (const split of splitFields)
    yield printable(`${describeSplit(split)}. Query coalesce(${split.columns.join(', ')})`);
  if (ignoredMode !== undefined) {
    const command = flotillaCommand('lake', 'rewind', { operand: topic }, '--to', 'earliest', '--yes');
    yield `iceberg.mode=${ignoredMode} has no effect, because a table keeps its mode. To change it, drop the table and its dead-letter table, and run: ${command}`;
  }
}

async function rewind(
  client: KafkaClient,
  topic: string,
  options: Shown & { to: RewindTarget | number; yes: boolean },
): Promise<void> {
  const isConfirmed = options.yes;
  const to = typeof options.to === 'number' ? await offsetsAt(client, topic, options.to) : options.to;
  const meaning = await runCommand(client, LAKE.rewind, { to, isConfirmed }, topic);
  const { repeated, skipped } = meaning;
  const consequences = [
    repeated > 0 ? `${repeated} records will be exported again, and duplicated unless you delete their rows` : '',
    skipped > 0 ? `${skipped} records will never be exported` : '',
  ].filter((text) => text !== '');
  const text = consequences.length === 0 ? 'no records will be duplicated or skipped' : consequences.join('; ');
  say(
    options,
    { topic, to, ...meaning, isDone: isConfirmed },
    `${topic}: ${text}${isConfirmed ? '' : '. Add --yes to do it'}`,
  );
  // An age means other offsets a minute later, and these are the ones from which to delete rows.
  if (typeof options.to === 'number' && !options.json)
    print(`That time is --to ${Object.entries(to).map((each) => each.join(':'))}`);
  if (!isConfirmed) process.exitCode = 1;
}

function say(options: Shown, result: object, text: string): void {
  print(options.json ? JSON.stringify(result) : text);
}

/** The export reads committed records only, so it cannot resume after the last stable offset. */
async function offsetsAt(client: KafkaClient, topic: string, timeMs: number): Promise<RewindTarget> {
  const partitions = await partitionsOf(client, topic, undefined);
  const offsets = await requireOffsets(client, partitions, timeMs, { isolation: 'read_committed' });
  return Object.fromEntries(partitions.map(({ partition }, at) => [partition, offsets[at]!]));
}

/** A number is a time. */
function parseOffsets(text: string): RewindTarget | number {
  const timeMs = timeOf(text, nodeClock.wallMs());
  if (timeMs !== undefined) return timeMs;
  if (text === 'earliest' || text === 'latest') return text;
  const items = text.split(',').map((item) => /^(\d+):(\d+)$/.exec(item.trim()));
  if (items.every((match) => match !== null)) {
    return Object.fromEntries(items.map(([, partition, offset]) => [partition!, Number(offset)]));
  }
  throw new InvalidArgumentError(
    'Expected earliest, latest, PARTITION:OFFSET,... such as 0:1500,1:1480, a time such as 2030-01-31T12:00:00Z, or an age such as 24h.',
  );
}

function duration(ms: number): string {
  if (ms < 1000) return '-';
  const seconds = Math.round(ms / 1000);
  if (seconds < 120) return `${seconds} s`;
  return seconds < 7200 ? `${Math.round(seconds / 60)} min` : `${Math.round(seconds / 3600)} h`;
}
