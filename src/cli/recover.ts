/** `flotilla recover`: shows what each partition may lose, and puts the surviving replicas back into service. */
import type { Command } from 'commander';
import type { GroupRecovery, PartitionRecovery, RecoveryPlan } from '../admin-api/recovery.ts';
import { RECOVERY } from '../admin-api/recovery.ts';
import type { RewoundGroup } from '../client/group-rewind.ts';
import type { KafkaClient } from '../client/kafka-client.ts';
import { isLossy, isRecovery, type RecoveryOutcome, recoverCluster } from '../client/recover-cluster.ts';
import { runCommand } from '../client/run-command.ts';
import { byName, nameOf } from '../client/topic-partition.ts';
import { CONSUMER_OFFSETS_TOPIC } from '../kafka-protocol/internal-topics.ts';
import { capital } from '../std/capital.ts';
import { counted } from '../std/counted.ts';
import { addConnectionOptions, type ConnectionOptions, withClient } from './connection-options.ts';
import { brokerList } from './option-values.ts';
import { brokers, type Column, print, printable, progress, table } from './terminal.ts';

interface RecoverOptions extends ConnectionOptions {
  readonly lost?: readonly number[];
  readonly execute?: boolean;
  readonly json?: boolean;
}

interface Outcome extends RecoveryOutcome {
  readonly clusterId: string | null;
}

export function addRecoverCommand(program: Command): void {
  const command = program
    .command('recover')
    .description('recover from the permanent loss of a majority; a dry run without --execute')
    .option('--lost <BROKER,...>', 'brokers that are down and whose data is permanently lost', brokerList)
    .option('--execute', 'perform the recovery')
    .option('--json', 'print JSON');
  addConnectionOptions(command).action((options: RecoverOptions) =>
    withClient(options, (client) => recover(client, options)),
  );
}

async function recover(client: KafkaClient, { lost = [], execute, json }: RecoverOptions): Promise<void> {
  const { clusterId } = await client.metadata([]);
  const plan = await runCommand(client, RECOVERY.plan, { brokers: lost });
  const planned: Outcome = { ...plan, clusterId, isDone: false, endedTransactions: 0, groups: [] };
  const outcome = execute ? { ...planned, ...(await carryOut(client, plan)) } : planned;
  if (json) print(JSON.stringify(outcome));
  else print(paragraphs(outcome, lost).join('\n\n'));
  if (execute && !outcome.isDone) process.exitCode = 1;
}

async function carryOut(client: KafkaClient, plan: RecoveryPlan): Promise<RecoveryOutcome> {
  try {
    return await recoverCluster(client, plan, (left) => progress(`Recovering ${counted(left, 'partition')}`));
  } finally {
    progress('');
  }
}

function paragraphs(outcome: Outcome, named: readonly number[]): string[] {
  const { clusterId, metadata, partitions, lost, raisesLevelTo } = outcome;
  const rows: Row[] = [
    ...(metadata === null
      ? []
      : [{ ...metadata, name: '(cluster metadata)', endOffset: null, stableOffset: null, damagedOn: [] }]),
    ...partitions.toSorted(byName).map((each) => ({ ...each, name: nameOf(each) })),
  ];
  if (rows.length + lost.length === 0 && outcome.endedTransactions === 0) {
    return [`Nothing to recover: the metadata and all partitions of cluster ${clusterId} have a leader.`];
  }
  const waitsFor = [...new Set(rows.flatMap((row) => row.waitsFor))].sort((a, b) => a - b);
  const allLost = [...new Set([...named, ...waitsFor])].sort((a, b) => a - b);
  const fenced = lost.map(({ broker }) => broker).sort((a, b) => a - b);
  const notes = [
    fenced.length > 0 && `Permanently lost: the data of ${brokers(fenced)}. It will be rejected if it ever comes back.`,
    raisesLevelTo !== null && `The cluster moves to feature level ${raisesLevelTo}, which older versions cannot run.`,
    metadata?.action === 'empty' && 'No replica of the metadata is left. Restore from a backup: flotilla restore',
    waitsFor.length > 0 &&
      `${capital(brokers(waitsFor))} may have newer data. Start ${waitsFor.length === 1 ? 'it' : 'them'} or, if the data is permanently lost, run: flotilla recover --lost ${allLost.join(',')}`,
    partitions.some(({ topic, action }) => topic === CONSUMER_OFFSETS_TOPIC && action === 'blocked') &&
      partitions.some(isLossy) &&
      `Partitions that may have lost records are waiting for ${CONSUMER_OFFSETS_TOPIC}, so that no group skips their new records.`,
    outcome.endedTransactions > 0 &&
      `Ended ${counted(outcome.endedTransactions, 'open transaction')} whose coordinator state was lost.`,
    ...outcome.groups.map(groupNote),
  ].filter((note) => note !== false);
  return [rows.length > 0 ? table(COLUMNS, rows) : '', notes.join('\n'), conclusion(outcome, rows)].filter(Boolean);
}

function conclusion({ clusterId, isDone, lost }: Outcome, rows: readonly Row[]): string {
  if (isDone) return `Done: everything in cluster ${clusterId} has a leader.`;
  if (lost.length === 0 && !rows.some(isRecovery)) return 'Nothing was changed.';
  return `Cluster ${clusterId} is not recovered yet. Recovery cannot be undone. To proceed, run the command with --execute.`;
}

function groupNote({ group, partitions, isRewound }: RewoundGroup): string {
  const where = partitions.map(nameOf).join(', ');
  return isRewound
    ? `Group ${printable(group)} had read lost records of ${where}. It resumes at the first new record.`
    : `Group ${printable(group)} had read lost records of ${where} and has members. Check that they skip nothing: flotilla groups describe`;
}

type Row = GroupRecovery &
  Pick<PartitionRecovery, 'endOffset' | 'stableOffset' | 'damagedOn'> & { readonly name: string };

function planOf({ action, broker, waitsFor }: Row): string {
  if (action === 'continue') return `continues from broker ${broker}`;
  if (action === 'empty') return 'starts empty';
  return action === 'blocked' ? `waits for ${brokers(waitsFor)}` : 'elects a leader';
}

function lossOf({ action, isComplete, endOffset, stableOffset, lastWriteMs, damagedOn }: Row): string {
  if (action === 'empty') {
    return damagedOn.length === 0 ? 'everything' : `everything, and the corrupt files on ${brokers(damagedOn)}`;
  }
  if (action !== 'continue') return '-';
  if (isComplete) return 'nothing';
  const since = lastWriteMs === null ? '' : ` after ${new Date(lastWriteMs).toISOString().slice(0, 19)}Z`;
  if (endOffset === 0) return 'everything: the survivor is empty';
  if (endOffset === null) return `what was written${since}`;
  const open = (stableOffset ?? endOffset) < endOffset ? `, and open transactions from offset ${stableOffset}` : '';
  return `offsets from ${endOffset}, written${since}${open}`;
}

const COLUMNS: readonly Column<Row>[] = [
  { title: 'PARTITION', text: ({ name }) => name },
  { title: 'RECOVERY', text: planOf },
  { title: 'MAY BE LOST', text: lossOf, format: (row) => (isRecovery(row) && !row.isComplete ? 'yellow' : undefined) },
];
