/** The text that `flotilla recover` prints. */
import type { GroupRecovery, PartitionRecovery } from '../../admin-api/recovery.ts';
import type { RewoundGroup } from '../../client/operations/group-rewind.ts';
import { isLossy, isRecovery, type RecoveryOutcome } from '../../client/operations/recover-cluster.ts';
import { byName, nameOf } from '../../client/topic-partition.ts';
import { CONSUMER_OFFSETS_TOPIC, isInternalTopic } from '../../kafka-protocol/internal-topics.ts';
import { capital } from '../../std/capital.ts';
import { counted } from '../../std/counted.ts';
import { sizeText } from '../../std/size-text.ts';
import { brokers, type Column, printable, table } from '../terminal.ts';
import { retentionNote } from './retention-note.ts';

export interface Outcome extends RecoveryOutcome {
  readonly clusterId: string | null;
}

interface Run {
  /** The brokers of `--lost` and `--host`. */
  readonly named: readonly number[];
  readonly isDryRun: boolean;
  readonly knowsGroups: boolean;
}

export function recoveryReport(outcome: Outcome, { named, isDryRun, knowsGroups }: Run): string[] {
  const { clusterId, metadata, partitions, lost, raisesLevelTo, isRetentionPaused } = outcome;
  const rows: Row[] = [
    ...(metadata === null
      ? []
      : [{ ...metadata, name: '(cluster metadata)', endOffset: null, stableOffset: null, damagedOn: [] }]),
    ...mergeInternal(
      partitions.toSorted(byName),
      (each) => `${planOf(each)} ${each.isComplete} ${each.damagedOn} ${each.hasNoFiles}`,
    ).map((each) => (isInternalTopic(each.topic) ? { ...each, endOffset: null } : each)),
  ];
  if (rows.length + lost.length === 0 && outcome.endedTransactions === 0) {
    return [
      `Nothing to recover: the metadata and all partitions of cluster ${clusterId} have a leader.`,
      ...(isRetentionPaused ? [retentionNote()] : []),
    ];
  }
  const waitsFor = [...new Set(rows.flatMap((row) => row.waitsFor))].sort((a, b) => a - b);
  const allLost = [...new Set([...named, ...waitsFor])].sort((a, b) => a - b);
  const fenced = lost.map(({ broker }) => broker).sort((a, b) => a - b);
  const notes = [
    fenced.length > 0 && `Permanently lost: the data of ${brokers(fenced)}. It will be rejected if it ever comes back.`,
    fenced.length > 0 &&
      isDryRun &&
      'Power lost machines off first: if they run but reach no survivor, they can still acknowledge records.',
    raisesLevelTo !== null && `The cluster moves to feature level ${raisesLevelTo}, which older versions cannot run.`,
    metadata?.action === 'empty' && 'No replica of the metadata is left. Restore from a backup: flotilla restore',
    waitsFor.length > 0 &&
      `${capital(brokers(waitsFor))} may have newer data. Start ${waitsFor.length === 1 ? 'it' : 'them'} or, if the data is permanently lost, run: flotilla recover --lost ${allLost.join(',')}`,
    partitions.some(({ topic, action }) => topic === CONSUMER_OFFSETS_TOPIC && action === 'blocked') &&
      partitions.some(isLossy) &&
      `Partitions that may have lost records are waiting for ${CONSUMER_OFFSETS_TOPIC}, so that no group skips their new records.`,
    outcome.endedTransactions > 0 &&
      `Ended ${counted(outcome.endedTransactions, 'open transaction')} whose coordinator state was lost.`,
    !knowsGroups &&
      partitions.some(isLossy) &&
      'The groups that read these partitions cannot be listed now. They are rewound before new records arrive.',
    partitions.some(isLossy) && reuseNote(isDryRun),
    ...outcome.groups.map(groupNote),
    metadata?.action === 'continue' &&
      !metadata.isComplete &&
      `If you set delayed.delivery.enable or share.key.ordering.enable${afterText(metadata.lastWriteMs) || ' recently'}, keep the workers stopped until you have set it again. Otherwise jobs run early or out of order.`,
    isRetentionPaused && retentionNote(),
  ].filter((note) => note !== false);
  return [rows.length > 0 ? table(COLUMNS, rows) : '', notes.join('\n'), conclusion(outcome, rows, isDryRun)].filter(
    Boolean,
  );
}

function conclusion({ clusterId, isDone, lost }: Outcome, rows: readonly Row[], isDryRun: boolean): string {
  if (isDone) return `Done: everything in cluster ${clusterId} has a leader.`;
  if (rows.some(({ action }) => action === 'blocked') || !isDryRun) {
    const rest = isDryRun && rows.some(isRecovery) ? ' With --execute, it recovers only what does not wait.' : '';
    return `Cluster ${clusterId} is not recovered yet. Resolve what it waits for, and run the command again.${rest}`;
  }
  if (lost.length === 0 && !rows.some(isRecovery)) return 'Nothing was changed.';
  return `Cluster ${clusterId} is not recovered yet. Recovery cannot be undone. To proceed, run the command with --execute.`;
}

function reuseNote(isDryRun: boolean): string {
  const risk =
    'New records reuse the offsets that may be lost, so consumers that have no group or store their own offsets can skip them.';
  const remedy = isDryRun ? 'Keep this table, and stop those consumers before --execute.' : 'Stop those consumers.';
  return `${risk} ${remedy} Move each position that is after the first offset under MAY BE LOST back to it, or to 0 if the partition starts empty.`;
}

function groupNote({ group, partitions, members, isRewound }: RewoundGroup): string {
  const where = partitions.map((each) => `offset ${each.offset} of ${nameOf(each)}`).join(', ');
  const rejoin = members === 0 ? '' : `, after its ${counted(members, 'member has', 'members have')} rejoined`;
  return `Group ${printable(group)} may have read lost records. It ${isRewound ? 'resumes' : 'would resume'} at ${where || 'its committed offsets'}${rejoin}.`;
}

/** Partitions of an internal topic share a row, with their earliest time, if they share their fate. */
export function mergeInternal<Each extends Pick<PartitionRecovery, 'topic' | 'partition' | 'lastWriteMs'>>(
  partitions: readonly Each[],
  fateOf: (each: Each) => string,
): (Each & { readonly name: string })[] {
  const alike = Map.groupBy(partitions, (each) =>
    isInternalTopic(each.topic) ? `${each.topic} ${fateOf(each)}` : each,
  );
  return Array.from(alike.values(), (some) => {
    const first = some[0]!;
    const times = some.flatMap(({ lastWriteMs }) => lastWriteMs ?? []);
    const name = some.length === 1 ? nameOf(first) : `${first.topic} (${some.length} partitions)`;
    return { ...first, name, lastWriteMs: times.length === 0 ? null : Math.min(...times) };
  });
}

type Row = GroupRecovery &
  Pick<PartitionRecovery, 'endOffset' | 'stableOffset' | 'damagedOn' | 'hasNoFiles'> & { readonly name: string };

function planOf({ action, broker, waitsFor }: GroupRecovery): string {
  if (action === 'continue') return `continues from broker ${broker}`;
  if (action === 'empty') return 'starts empty';
  return action === 'blocked' ? `waits for ${brokers(waitsFor)}` : 'elects a leader';
}

function lossOf({ action, isComplete, endOffset, stableOffset, lastWriteMs, damagedOn, hasNoFiles }: Row): string {
  if (hasNoFiles) return 'nothing, unless its first writes were still in the WAL';
  if (action === 'empty') {
    return damagedOn.length === 0 ? 'everything' : `everything, and the corrupt files on ${brokers(damagedOn)}`;
  }
  if (action !== 'continue') return '-';
  if (isComplete) return 'nothing';
  return endOffset === null ? stateLossText(lastWriteMs) : lossText({ endOffset, stableOffset, lastWriteMs });
}

export function stateLossText(lastWriteMs: number | null): string {
  return lastWriteMs === null ? 'any writes that this copy lacks' : `what was written${afterText(lastWriteMs)}`;
}

export function lossText({
  endOffset,
  stableOffset,
  lastWriteMs,
}: Pick<Row, 'stableOffset' | 'lastWriteMs'> & { readonly endOffset: number }): string {
  const open = (stableOffset ?? endOffset) < endOffset ? `, and open transactions from offset ${stableOffset}` : '';
  return `offsets from ${endOffset}${lastWriteMs === null ? '' : `, written${afterText(lastWriteMs)}`}${open}`;
}

function afterText(timeMs: number | null): string {
  return timeMs === null ? '' : ` after ${new Date(timeMs).toISOString().slice(0, 19)}Z`;
}

export function offsetsText({
  startOffset,
  endOffset,
}: {
  readonly startOffset: number;
  readonly endOffset: number;
}): string {
  return startOffset < endOffset ? `offsets ${startOffset} to ${endOffset - 1}` : 'no records';
}

export function unusableText({ unusableBytes }: { readonly unusableBytes: number }): string {
  return unusableBytes === 0 ? '' : `, and ${sizeText(unusableBytes)} that cannot be read`;
}

const COLUMNS: readonly Column<Row>[] = [
  { title: 'PARTITION', text: ({ name }) => name },
  { title: 'RECOVERY', text: planOf },
  { title: 'MAY BE LOST', text: lossOf, format: (row) => (isRecovery(row) && !row.isComplete ? 'yellow' : undefined) },
];
