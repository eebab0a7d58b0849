import type { Command } from 'commander';
import { removeSchedule, runSchedule } from '../../client/admin/schedules.ts';
import type { KafkaClient } from '../../client/kafka-client.ts';
import { describeRun } from '../../client/operations/describe-run.ts';
import { repetitionOf, type ScheduleRow, scheduleRows } from '../../client/operations/schedule-rows.ts';
import { partitionsOf } from '../../client/topic-partition.ts';
import { flotillaCommand } from '../../std/command-text.ts';
import { type DeletionOptions, YES_OPTION } from '../confirm-deletion.ts';
import { addConnectionOptions, type ConnectionOptions, withClient } from '../connection-options.ts';
import { type Column, print, show } from '../terminal.ts';
import { deleteEach } from './delete-each.ts';
import { timeText } from './jobs/job-table.ts';

export function addScheduleCommands(program: Command): void {
  const schedules = program.command('schedules').description('list, run and delete repeating jobs');
  const command = (name: string, description: string): Command =>
    addConnectionOptions(schedules.command(name).description(description)).argument('<TOPIC>');

  command('list', "list a topic's schedules, and their next and last ticks")
    .option('--json', 'print JSON', false)
    .action((topic: string, options: ConnectionOptions & { json: boolean }) =>
      withClient(options, async (client) => {
        const rows = await schedulesOf(client, topic);
        if (rows.length > 0 || options.json) show(options, rows, COLUMNS);
        else print(`Topic ${topic} has no schedules`);
      }),
    );
  command('run', "add a schedule's job now; its next tick stays")
    .argument('<ID>')
    .option('--json', 'print JSON', false)
    .action((topic: string, id: string, options: ConnectionOptions & { json: boolean }) =>
      withClient(options, async (client) => {
        await partitionsOf(client, topic);
        const run = await runSchedule(client, topic, id);
        if (run === undefined) throw noSuchSchedule(topic, id);
        print(options.json ? JSON.stringify({ id, ...run }) : `${describeRun(run)}.`);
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
  return scheduleRows(client, topic);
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
      if (!known.has(id)) throw noSuchSchedule(topic, id);
    },
    async delete(id) {
      await removeSchedule(client, topic, id);
    },
  });
}

function noSuchSchedule(topic: string, id: string): Error {
  const list = flotillaCommand('schedules', 'list', { operand: topic });
  return new Error(`Topic ${topic} has no schedule ${id}. To see its schedules, run ${list}`);
}

const COLUMNS: readonly Column<ScheduleRow>[] = [
  { title: 'ID', text: ({ id }) => id },
  { title: 'REPEATS', text: repetitionOf },
  { title: 'PRIORITY', text: ({ priority }) => priority },
  { title: 'NEXT TICK', text: ({ nextMs }) => (nextMs === null ? 'never' : timeText(nextMs)) },
  { title: 'LAST TICK', text: ({ lastTickMs }) => timeText(lastTickMs) },
  {
    title: 'LAST JOB',
    text: ({ lastOffset, isWaiting }) =>
      lastOffset === null ? '-' : `offset ${lastOffset}${isWaiting ? ', not started' : ''}`,
  },
];
