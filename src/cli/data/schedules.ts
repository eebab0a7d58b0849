import type { Command } from 'commander';
import { listSchedules, removeSchedule, type StoredSchedule } from '../../client/admin/schedules.ts';
import type { KafkaClient } from '../../client/kafka-client.ts';
import { partitionsOf } from '../../client/topic-partition.ts';
import { flotillaCommand } from '../../std/command-text.ts';
import { type DeletionOptions, YES_OPTION } from '../confirm-deletion.ts';
import { addConnectionOptions, type ConnectionOptions, withClient } from '../connection-options.ts';
import { type Column, print, show } from '../terminal.ts';
import { deleteEach } from './delete-each.ts';
import { timeText } from './jobs/job-table.ts';

interface ScheduleRow {
  readonly id: string;
  readonly everyMs: number | null;
  readonly cron: string | null;
  readonly timeZone: string | null;
  readonly nextMs: number | null;
  /** In partition 0. */
  readonly lastOffset: number | null;
  readonly isWaiting: boolean;
}

const UNITS = [
  ['d', 86_400_000],
  ['h', 3_600_000],
  ['min', 60_000],
  ['s', 1000],
  ['ms', 1],
] as const;

export function addScheduleCommands(program: Command): void {
  const schedules = program.command('schedules').description('list and delete repeating jobs');
  const command = (name: string, description: string): Command =>
    addConnectionOptions(schedules.command(name).description(description)).argument('<TOPIC>');

  command('list', "list a topic's schedules, and their next ticks")
    .option('--json', 'print JSON', false)
    .action((topic: string, options: ConnectionOptions & { json: boolean }) =>
      withClient(options, async (client) => {
        const rows = await schedulesOf(client, topic);
        if (rows.length > 0 || options.json) show(options, rows, COLUMNS);
        else print(`Topic ${topic} has no schedules`);
      }),
    );
  command('delete', 'delete schedules; the jobs that they have added stay')
    .argument('<ID...>')
    .option(...YES_OPTION)
    .action((topic: string, ids: string[], options: DeletionOptions) =>
      withClient(options, (client) => deleteSchedules(client, topic, ids, options)),
    );
}

async function schedulesOf(client: KafkaClient, topic: string): Promise<ScheduleRow[]> {
  // This names a missing topic as the other commands do.
  await partitionsOf(client, topic);
  return (await listSchedules(client, topic)).map(rowOf);
}

async function deleteSchedules(
  client: KafkaClient,
  topic: string,
  ids: readonly string[],
  options: DeletionOptions,
): Promise<void> {
  const known = new Set((await schedulesOf(client, topic)).map(({ id }) => id));
  await deleteEach(ids, options, {
    contents: 'all future ticks',
    async check(id) {
      const list = flotillaCommand('schedules', 'list', { operand: topic });
      if (!known.has(id)) throw new Error(`Topic ${topic} has no schedule ${id}. To see its schedules, run ${list}`);
    },
    async delete(id) {
      await removeSchedule(client, topic, id);
    },
  });
}

function rowOf({ id, everyMs, cron, timeZone, nextMs, lastOffset, isWaiting }: StoredSchedule): ScheduleRow {
  return {
    id,
    everyMs: everyMs || null,
    cron: cron || null,
    timeZone: timeZone || null,
    nextMs: nextMs === -1 ? null : nextMs,
    lastOffset: lastOffset === -1 ? null : lastOffset,
    isWaiting,
  };
}

function repetitionOf({ everyMs, cron, timeZone }: ScheduleRow): string {
  if (everyMs === null) return `${cron} (${timeZone})`;
  const [unit, unitMs] = UNITS.find(([, each]) => everyMs % each === 0)!;
  return `every ${everyMs / unitMs} ${unit}`;
}

const COLUMNS: readonly Column<ScheduleRow>[] = [
  { title: 'ID', text: ({ id }) => id },
  { title: 'REPEATS', text: repetitionOf },
  { title: 'NEXT TICK', text: ({ nextMs }) => (nextMs === null ? 'never' : timeText(nextMs)) },
  {
    title: 'LAST JOB',
    text: ({ lastOffset, isWaiting }) =>
      lastOffset === null ? '-' : `offset ${lastOffset}${isWaiting ? ', not started' : ''}`,
  },
];
