import { type Command, Option } from 'commander';
import { groupPositions, type Position } from '../client/group-positions.ts';
import {
  type DescribedGroup,
  deleteGroup,
  describeGroup,
  type GroupMember,
  type ListedGroup,
  listGroups,
} from '../client/groups.ts';
import type { KafkaClient } from '../client/kafka-client.ts';
import { applyReset, planReset, type ResetTarget } from '../client/reset-plan.ts';
import { partitionsOf } from '../client/topic-partition.ts';
import { confirmDeletion, type DeletionOptions, YES_OPTION } from './confirm-deletion.ts';
import { addConnectionOptions, type ConnectionOptions, withClient } from './connection-options.ts';
import { addResetCommand } from './reset-group.ts';
import { type Column, print, show, style, table } from './terminal.ts';

export function addGroupCommands(program: Command): void {
  const groups = program.command('groups').description('manage consumer groups');
  const command = (name: string, description: string): Command =>
    addConnectionOptions(groups.command(name).description(description));

  command('list', 'list groups and their states')
    .option('--json', 'print JSON', false)
    .action((options: ConnectionOptions & { json: boolean }) =>
      withClient(options, async (client) => show(options, await listGroups(client), LISTED)),
    );
  command('describe', 'show the members, committed offsets and lag of a group')
    .argument('<GROUP>')
    .option('--json', 'print JSON', false)
    .action((name: string, options: ConnectionOptions & { json: boolean }) =>
      withClient(options, (client) => describe(client, name, options)),
    );
  addResetCommand(groups);
  command('reset-offsets', 'reset the committed offsets for one topic, without a dry run')
    .argument('<GROUP>')
    .requiredOption('--topic <TOPIC>', 'reset all partitions of this topic')
    .addOption(
      new Option('--to <WHERE>', 'reset to the start or the end of each partition').choices(['earliest', 'latest']),
    )
    .option('--to-datetime <TIME>', 'reset to the first record at or after a time, such as 2030-01-31T12:00:00Z')
    .action((name: string, options: ConnectionOptions & ResetOptions) =>
      withClient(options, (client) => resetOffsets(client, name, options)),
    );
  command('delete', 'delete empty groups and their committed offsets')
    .argument('<GROUP...>')
    .option(...YES_OPTION)
    .action((names: string[], options: DeletionOptions) =>
      withClient(options, async (client) => {
        await confirmDeletion(`${names.join(', ')}, with the committed offsets,`, options);
        for (const name of names) await deleteGroup(client, name);
        print(`Deleted ${names.join(', ')}`);
      }),
    );
}

const LISTED: readonly Column<ListedGroup>[] = [
  { title: 'GROUP', text: ({ group }) => group },
  { title: 'STATE', text: ({ state }) => state },
  { title: 'PROTOCOL', text: ({ protocol }) => protocol },
];

async function existingGroup(client: KafkaClient, name: string): Promise<DescribedGroup> {
  const group = await describeGroup(client, name);
  if (group.state === 'Dead') throw new Error(`Group ${name} does not exist`);
  return group;
}

const POSITIONS: readonly Column<Position>[] = [
  { title: 'TOPIC', text: ({ topic }) => topic },
  { title: 'PARTITION', align: 'right', text: ({ partition }) => `${partition}` },
  { title: 'COMMITTED', align: 'right', text: ({ committed }) => `${committed}` },
  { title: 'END', align: 'right', text: ({ end }) => `${end ?? '-'}` },
  { title: 'LAG', align: 'right', text: ({ lag }) => `${lag ?? '-'}` },
];

const MEMBERS: readonly Column<GroupMember>[] = [
  { title: 'MEMBER', text: ({ memberId }) => memberId },
  { title: 'CLIENT', text: ({ clientId }) => clientId },
  { title: 'HOST', text: ({ clientHost }) => clientHost },
];

async function describe(client: KafkaClient, name: string, options: { json: boolean }): Promise<void> {
  const group = await existingGroup(client, name);
  const { state, members } = group;
  const positions = await groupPositions(client, name);
  if (options.json) return print(JSON.stringify({ ...group, positions }));
  print(`${style('bold', name)}  ${state}`);
  if (positions.length > 0) print(`\n${table(POSITIONS, positions)}`);
  if (members.length > 0) print(`\n${table(MEMBERS, members)}`);
}

interface ResetOptions {
  readonly topic: string;
  readonly to?: 'earliest' | 'latest';
  readonly toDatetime?: string;
}

async function resetOffsets(client: KafkaClient, name: string, options: ResetOptions): Promise<void> {
  const { topic, to, toDatetime } = options;
  if ((to === undefined) === (toDatetime === undefined)) throw new Error('Specify either --to or --to-datetime');
  const target: ResetTarget = to === undefined ? { kind: 'time', timeMs: Date.parse(toDatetime!) } : { kind: to };
  if (target.kind === 'time' && Number.isNaN(target.timeMs)) {
    throw new Error(`Invalid time "${toDatetime}". Expected a time such as 2030-01-31T12:00:00Z`);
  }
  await existingGroup(client, name);
  await applyReset(client, await planReset(client, name, { target, partitions: await partitionsOf(client, topic) }));
  print(table(POSITIONS, await groupPositions(client, name)));
}
