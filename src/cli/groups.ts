/** `flotilla groups`: list, describe, delete, and where a group that does not run begins when it runs again. */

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
  const groups = program.command('groups').description('consumer groups of a cluster');
  const command = (name: string, description: string): Command =>
    addConnectionOptions(groups.command(name).description(description));

  command('list', 'all groups, with their states')
    .option('--json', 'as JSON', false)
    .action((options: ConnectionOptions & { json: boolean }) =>
      withClient(options, async (client) => show(options, await listGroups(client), LISTED)),
    );
  command('describe', 'members of a group, its positions and how far they are behind')
    .argument('<GROUP>')
    .option('--json', 'as JSON', false)
    .action((name: string, options: ConnectionOptions & { json: boolean }) =>
      withClient(options, (client) => describe(client, name, options)),
    );
  addResetCommand(groups);
  command('reset-offsets', 'moves the positions of a group in one topic at once, without a dry run')
    .argument('<GROUP>')
    .requiredOption('--topic <TOPIC>', 'all of its partitions are moved')
    .addOption(new Option('--to <WHERE>', 'the first record, or behind the last').choices(['earliest', 'latest']))
    .option('--to-datetime <TIME>', 'the first record from a time on, such as 2030-01-31T12:00:00Z')
    .action((name: string, options: ConnectionOptions & ResetOptions) =>
      withClient(options, (client) => resetOffsets(client, name, options)),
    );
  command('delete', 'deletes groups that have no members, with their positions')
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
  if ((to === undefined) === (toDatetime === undefined)) throw new Error('Give either --to or --to-datetime');
  const target: ResetTarget = to === undefined ? { kind: 'time', timeMs: Date.parse(toDatetime!) } : { kind: to };
  if (target.kind === 'time' && Number.isNaN(target.timeMs)) {
    throw new Error(`"${toDatetime}" is no time, such as 2030-01-31T12:00:00Z`);
  }
  await existingGroup(client, name);
  await applyReset(client, await planReset(client, name, { target, partitions: await partitionsOf(client, topic) }));
  print(table(POSITIONS, await groupPositions(client, name)));
}
