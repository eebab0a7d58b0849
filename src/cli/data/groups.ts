import { type Command, Option } from 'commander';
import { committedOffsets } from '../../client/admin/group-positions.ts';
import { type DescribedGroup, deleteGroup, describeGroup, listGroups } from '../../client/admin/groups.ts';
import { isResendGroup } from '../../client/admin/resend-group.ts';
import { scheduledIn, sharePositions } from '../../client/admin/share-offsets.ts';
import type { KafkaClient } from '../../client/kafka-client.ts';
import { measureLag } from '../../client/operations/measure-lag.ts';
import { applyReset, planReset, type ResetTarget } from '../../client/operations/reset-plan.ts';
import { RequestError, unlessRejected } from '../../client/request-error.ts';
import { partitionsOf } from '../../client/topic-partition.ts';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { counted } from '../../std/counted.ts';
import { type DeletionOptions, YES_OPTION } from '../confirm-deletion.ts';
import { addConnectionOptions, type ConnectionOptions, withClient } from '../connection-options.ts';
import { pointInTimeOrUtcDate } from '../option-values.ts';
import { print, printError, table } from '../terminal.ts';
import { deleteEach } from './delete-each.ts';
import { POSITIONS, shareTable, showGroup, showGroups } from './group-views.ts';
import { addPauseCommands } from './pause-group.ts';
import { addResendCommand } from './resend-dead-letters.ts';
import { addResetCommand } from './reset-group.ts';

const SHARE_DELETION_WARNING = [
  "A share group's jobs stay in its topics, but the record of which ones are finished is deleted with the group.",
  "A new group that starts at the earliest record, as a worker's does, runs them all, even the finished ones.",
  'One that starts at the latest gives up the unfinished ones.',
].join('\n');

export function addGroupCommands(program: Command): void {
  const groups = program.command('groups').description('manage consumer groups, and the share groups of work queues');
  const command = (name: string, description: string): Command =>
    addConnectionOptions(groups.command(name).description(description));

  command('list', 'list groups with their states and lag')
    .option('--json', 'print JSON', false)
    .action((options: ConnectionOptions & { json: boolean }) =>
      withClient(options, (client) => showGroups(client, options)),
    );
  command('describe', 'show the members, committed offsets and lag of a group')
    .argument('<GROUP>')
    .option('--json', 'print JSON', false)
    .action((name: string, options: ConnectionOptions & { json: boolean }) =>
      withClient(options, async (client) => showGroup(client, await existingGroup(client, name), options)),
    );
  addPauseCommands(groups);
  addResetCommand(groups);
  command('reset-offsets', 'reset the committed offsets for one topic, without a dry run')
    .argument('<GROUP>')
    .requiredOption('--topic <TOPIC>', 'reset all partitions of this topic')
    .addOption(
      new Option('--to <WHERE>', 'reset to the start or the end of each partition').choices(['earliest', 'latest']),
    )
    .option('--to-datetime <TIME>', 'reset to a time (2030-01-31T12:00:00Z) or an age (15m)', pointInTimeOrUtcDate)
    .action((name: string, options: ConnectionOptions & ResetOptions) =>
      withClient(options, (client) => resetOffsets(client, name, options)),
    );
  addResendCommand(groups);
  command('delete', 'delete empty groups and their committed offsets')
    .argument('<GROUP...>')
    .option(...YES_OPTION)
    .action((names: string[], options: DeletionOptions) =>
      withClient(options, (client) => deleteGroups(client, names, options)),
    );
}

function deleteGroups(client: KafkaClient, names: readonly string[], options: DeletionOptions): Promise<void> {
  let hasWarned = false;
  return deleteEach(names, options, {
    contents: 'the committed offsets',
    async check(name) {
      if (isResendGroup(name))
        printError(
          `Group ${name} records which dead letters groups resend has sent. Without it, the next run may send them again, so that finished jobs run twice.`,
        );
      if ((await deletableGroup(client, name)).type !== 'share') return;
      if (!hasWarned) printError(SHARE_DELETION_WARNING);
      hasWarned = true;
      const scheduled = scheduledIn((await sharePositions(client, name).catch(unlessRejected)) ?? []);
      if (scheduled > 0)
        printError(`The unfinished jobs of group ${name} include ${counted(scheduled, 'scheduled job')}`);
    },
    delete: (name) => deleteGroup(client, name),
  });
}

async function existingGroup(client: KafkaClient, name: string): Promise<DescribedGroup> {
  const group = await describeGroup(client, name);
  if (group.state === 'Dead') throw new Error(`Group ${name} does not exist`);
  return group;
}

async function deletableGroup(client: KafkaClient, name: string): Promise<DescribedGroup> {
  const described = await describeGroup(client, name);
  const { state, members } = described;
  if (members.length > 0) throw new RequestError(`Group ${name}`, ErrorCode.NON_EMPTY_GROUP, 'stop its members first');
  // Kafka describes Streams groups as dead, but lists them.
  if (state === 'Dead' && (await listGroups(client, () => undefined)).every(({ group }) => group !== name))
    throw new RequestError(`Group ${name} does not exist`, ErrorCode.GROUP_ID_NOT_FOUND);
  return described;
}

interface ResetOptions {
  readonly topic: string;
  readonly to?: 'earliest' | 'latest';
  readonly toDatetime?: number;
}

async function resetOffsets(client: KafkaClient, name: string, options: ResetOptions): Promise<void> {
  const { topic, to, toDatetime } = options;
  if ((to === undefined) === (toDatetime === undefined)) throw new Error('Specify either --to or --to-datetime');
  const target: ResetTarget = to === undefined ? { kind: 'time', timeMs: toDatetime! } : { kind: to };
  const { state, type } = await describeGroup(client, name);
  const plan = await planReset(client, name, { target, partitions: await partitionsOf(client, topic) });
  await applyReset(client, plan);
  if (plan.scheduledSkipped)
    printError(`Group ${name} will skip up to ${counted(plan.scheduledSkipped, 'scheduled job')}`);
  if (state === 'Dead') printError(`Group ${name} did not exist, and was created`);
  if (type === 'share') return print(shareTable(await sharePositions(client, name)));
  print(table(POSITIONS, await measureLag(client, await committedOffsets(client, name))));
}
