import { type Command, Option } from 'commander';
import type { KafkaClient } from '../../client/kafka-client.ts';
import {
  applyReset,
  distanceOf,
  type Move,
  planReset,
  type ResetPlan,
  type ResetTarget,
} from '../../client/operations/reset-plan.ts';
import { partitionsOf } from '../../client/topic-partition.ts';
import { counted } from '../../std/counted.ts';
import { addConnectionOptions, type ConnectionOptions, withClient } from '../connection-options.ts';
import { partitionList, pointInTime, positiveNumber, signedNumber, wholeNumber } from '../option-values.ts';
import { type Column, hint, print, table } from '../terminal.ts';

interface ResetOptions extends ConnectionOptions {
  readonly topic?: string;
  readonly partition?: readonly number[];
  readonly to?: 'earliest' | 'latest';
  readonly toDatetime?: number;
  readonly toOffset?: number;
  readonly shiftBy?: number;
  readonly execute?: boolean;
  readonly wait?: number;
  readonly json?: boolean;
}

export function addResetCommand(groups: Command): void {
  const command = groups
    .command('reset')
    .description('reset the committed offsets of a group; a dry run without --execute')
    .argument('<GROUP>')
    .option('--topic <TOPIC>', 'only this topic (default: all with committed offsets)')
    .option('-p, --partition <N,...>', 'only these partitions of --topic', partitionList)
    .addOption(
      new Option('--to <WHERE>', 'reset to the start or the end of each partition').choices(['earliest', 'latest']),
    )
    .option('--to-datetime <TIME>', 'reset to a time (2030-01-31T12:00:00Z) or an age (15m)', pointInTime)
    .option('--to-offset <OFFSET>', 'reset to this offset, which is consumed next', wholeNumber(0))
    .option('--shift-by <N>', 'shift by N offsets: 1 skips one record, -100 reads 100 again', signedNumber)
    .addOption(new Option('--dry-run', 'only show what would change (the default)').conflicts('execute'))
    .option('--execute', 'perform the reset')
    .option('--wait <SECONDS>', 'with --execute: how long to wait for the group to have no members', positiveNumber)
    .option('--json', 'print JSON');
  addConnectionOptions(command).action((group: string, options: ResetOptions) =>
    withClient(options, (client) => reset(client, group, options)),
  );
}

function targetOf({ to, toDatetime, toOffset, shiftBy }: ResetOptions): ResetTarget {
  const targets: ResetTarget[] = [];
  if (to !== undefined) targets.push({ kind: to });
  if (toDatetime !== undefined) targets.push({ kind: 'time', timeMs: toDatetime });
  if (toOffset !== undefined) targets.push({ kind: 'offset', offset: toOffset });
  if (shiftBy !== undefined) targets.push({ kind: 'shift', by: shiftBy });
  if (targets.length !== 1) throw new Error('Specify exactly one of --to, --to-datetime, --to-offset and --shift-by');
  return targets[0]!;
}

async function reset(client: KafkaClient, group: string, options: ResetOptions): Promise<void> {
  const { topic, partition, execute = false, wait = 0 } = options;
  const target = targetOf(options);
  if (partition !== undefined && topic === undefined) throw new Error('--partition requires --topic');
  const partitions = topic === undefined ? undefined : await partitionsOf(client, topic, partition);
  const plan = await planReset(client, group, { target, partitions });
  if (execute) {
    if (plan.members > 0 && wait > 0) hint(`Waiting for the members of ${group} to stop or restart`);
    await applyReset(client, plan, { waitMs: wait * 1000 });
  }
  const columns = plan.isShareGroup ? MOVES : [...MOVES, CHANGE];
  if (options.json) print(JSON.stringify({ ...plan, isDone: execute }));
  else print(`${table(columns, plan.moves)}\n\n${execute ? `Done: ${group} will ${effectOf(plan)}.` : dryRun(plan)}`);
}

function dryRun(plan: ResetPlan): string {
  const next = plan.members === 0 ? 'Add' : `Stop its ${counted(plan.members, 'member')}, then add`;
  return `Dry run: ${plan.group} would ${effectOf(plan)}. ${next} --execute to do it.`;
}

function effectOf({ skipped, repeated, moves, isShareGroup, scheduledSkipped }: ResetPlan): string {
  if (isShareGroup) {
    const loss = scheduledSkipped ? `, and skip up to ${counted(scheduledSkipped, 'scheduled job')}` : '';
    return `get every record from these offsets on, finished or not${loss}`;
  }
  const fresh = moves.filter(({ from }) => from === null).length;
  const effects = [
    skipped > 0 && `skip ${counted(skipped, 'record')}`,
    repeated > 0 && `read ${counted(repeated, 'record')} again`,
    fresh > 0 && `get its first committed offset in ${counted(fresh, 'partition')}`,
  ];
  return effects.filter(Boolean).join(' and ') || 'skip and repeat nothing';
}

function changeOf(move: Move): string {
  const distance = distanceOf(move);
  if (distance === 0) return '-';
  return distance > 0 ? `skips ${distance}` : `repeats ${-distance}`;
}

const MOVES: readonly Column<Move>[] = [
  { title: 'TOPIC', text: ({ topic }) => topic },
  { title: 'PARTITION', align: 'right', text: ({ partition }) => `${partition}` },
  { title: 'FROM', align: 'right', text: ({ from }) => `${from ?? '-'}` },
  { title: 'TO', align: 'right', text: ({ to }) => `${to}` },
  { title: 'LAG THEN', align: 'right', text: ({ to, end }) => `${end - to}` },
];

const CHANGE: Column<Move> = {
  title: 'CHANGE',
  text: changeOf,
  format: (move) => (distanceOf(move) > 0 ? 'yellow' : undefined),
};
