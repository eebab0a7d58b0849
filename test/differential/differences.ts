/** Finds the ways in which the repaired run of a program was worse than the plain one. */
import kafkajs from 'kafkajs';
import { FAR_MS } from '../support/shaped-link.ts';
import { labelOf, type Mode } from './application.ts';
import type { Call, Program } from './programs.ts';
import type { Comparison, Stored } from './run-program.ts';

export interface Difference {
  readonly rule: Rule;
  readonly step: number;
  readonly detail: string;
}

type Check = (comparison: Comparison, program: Program, earlier: readonly Comparison[]) => string | undefined;

const RULES = {
  rejected: rejected,
  lost: lost,
  'aborted but visible': abortedButVisible,
  duplicated: duplicated,
  reordered: reordered,
  'old partitions': oldPartitions,
  'round trips': moreRoundTrips,
} satisfies Record<string, Check>;

export type Rule = keyof typeof RULES;

export function differencesIn(program: Program, comparisons: readonly Comparison[]): Difference[] {
  return comparisons.flatMap((comparison, at) =>
    Object.entries<Check>(RULES).flatMap(([rule, check]) => {
      const detail = check(comparison, program, comparisons.slice(0, at));
      return detail === undefined ? [] : { rule: rule as Rule, step: comparison.at, detail };
    }),
  );
}

const nameOf = ({ topic, label }: Pick<Stored, 'topic' | 'label'>): string => `${label} in topic ${topic}`;
const callOf = ({ label }: Stored): number => Number(label.split('.')[1]);
const recordOf = ({ label }: Stored): number => Number(label.split('.')[2]);

function isUnacknowledged({ step }: Comparison, { idempotent }: Program, { acks }: Call): boolean {
  return acks === 0 && step.kind === 'sends' && !idempotent;
}

function rejected({ plain, repaired }: Comparison): string | undefined {
  const at = repaired.calls.findIndex((outcome, at) => outcome !== 'resolved' && plain.calls[at] === 'resolved');
  if (at >= 0) return `call ${at}: ${repaired.calls[at]}`;
  return plain.end === 'resolved' && repaired.end !== 'resolved' ? `the end: ${repaired.end}` : undefined;
}

function lost(comparison: Comparison, program: Program): string | undefined {
  const { at, step, isCalm, plain, repaired } = comparison;
  if (step.kind === 'transaction' && (step.end !== 'commit' || repaired.end !== 'resolved')) return undefined;
  const [inPlain, inRepaired] = [new Set(plain.stored.map(nameOf)), new Set(repaired.stored.map(nameOf))];
  const owed = step.calls.flatMap((call, index) => {
    if (repaired.calls[index] !== 'resolved') return [];
    const names = call.topics.flatMap((topic) =>
      call.keys.map((_, record) => nameOf({ topic, label: labelOf(at, index, record) })),
    );
    // Under a fault, chance decides which records with `acks: 0` arrive.
    return isUnacknowledged(comparison, program, call) ? names.filter((name) => isCalm && inPlain.has(name)) : names;
  });
  return owed.find((name) => !inRepaired.has(name));
}

function abortedButVisible({ step, repaired }: Comparison): string | undefined {
  const isAborted = step.kind === 'transaction' && (step.end !== 'commit' || repaired.end === 'aborted');
  return isAborted ? repaired.stored.map(nameOf)[0] : undefined;
}

/** Without idempotence, chance decides which calls a broken connection or a lost leader repeats, in both modes. */
function duplicated({ step, isCalm, plain, repaired }: Comparison, { idempotent }: Program): string | undefined {
  const copies = (stored: readonly Stored[]): number => stored.length - new Set(stored.map(nameOf)).size;
  const hasSequences = idempotent || step.kind === 'transaction';
  if (!hasSequences && !isCalm) return undefined;
  const allowed = hasSequences ? 0 : copies(plain.stored);
  return copies(repaired.stored) > allowed ? `${copies(repaired.stored)} copies, not ${allowed}` : undefined;
}

/** The last copies in a partition are in the order of the calls, which is the best that plain kafkajs achieves. */
function reordered(comparison: Comparison, program: Program): string | undefined {
  const { step, isCalm, repaired } = comparison;
  // After a lost response, both modes repeat the calls around one with `acks: 0`, but not that one.
  const isRepeated = (call: Call): boolean => isCalm || !isUnacknowledged(comparison, program, call);
  const keyed = repaired.stored.filter(
    (each) => keyOf(step.calls, each) !== null && isRepeated(step.calls[callOf(each)]!),
  );
  const lastCopies = keyed.filter((each, at) => keyed.findLastIndex((other) => nameOf(other) === nameOf(each)) === at);
  const byKey = Map.groupBy(lastCopies, (each) => `${each.topic} ${each.partition} ${keyOf(step.calls, each)}`);
  const sequences = step.kind === 'sends' && step.pace === 'awaited' ? partitionsOf(lastCopies) : byKey.values();
  for (const records of sequences) {
    const at = records.findIndex((each, at) => at > 0 && callOf(each) < callOf(records[at - 1]!));
    if (at >= 0) return `${nameOf(records[at]!)} follows ${records[at - 1]!.label}`;
  }
  return undefined;
}

function partitionsOf(stored: readonly Stored[]): Iterable<Stored[]> {
  return Map.groupBy(stored, ({ topic, partition }) => `${topic} ${partition}`).values();
}

function keyOf(calls: readonly Call[], record: Stored): number | null {
  return calls[callOf(record)]!.keys[recordOf(record)]!;
}

const partitioner = kafkajs.Partitioners.DefaultPartitioner();

function partitionOf(key: number, length: number): number {
  const partitionMetadata = Array.from({ length }, () => ({ leader: 1 }) as kafkajs.PartitionMetadata);
  return partitioner({ topic: '', partitionMetadata, message: { key: `key-${key}`, value: '' } });
}

/** For each record with a key, in the order of the calls: the places in `counts` that explain its partition. */
function layoutsOf(comparison: Comparison, mode: Mode, topic: number): { record: Stored; layouts: number[] }[] {
  const { step, counts } = comparison;
  return comparison[mode].stored
    .filter((record) => record.topic === topic && keyOf(step.calls, record) !== null)
    .sort((a, b) => callOf(a) - callOf(b))
    .map((record) => ({
      record,
      layouts: [...counts[topic]!.keys()].filter(
        (at) => partitionOf(keyOf(step.calls, record)!, counts[topic]![at]!) === record.partition,
      ),
    }));
}

/** A producer never returns to an earlier partition count, and a reconnect shows it the present one. */
function oldPartitions(comparison: Comparison, _: Program, earlier: readonly Comparison[]): string | undefined {
  for (const [topic, counts] of comparison.counts.entries()) {
    const present = counts.length - 1;
    const isPlainFresh = layoutsOf(comparison, 'plain', topic).every(({ layouts }) => layouts.includes(present));
    let oldest = 0;
    for (const each of [...earlier, comparison]) {
      if (each === comparison && each.hasReconnected && each.isCalm && isPlainFresh) oldest = present;
      const isAwaited = each.step.kind === 'sends' && each.step.pace === 'awaited';
      const before = oldest;
      for (const { record, layouts } of layoutsOf(each, 'repaired', topic)) {
        const layout = layouts.find((at) => at >= (isAwaited ? oldest : before));
        if (layout !== undefined) oldest = Math.max(oldest, layout);
        else if (each === comparison) return `${nameOf(record)} is in partition ${record.partition}`;
      }
    }
  }
  return undefined;
}

function moreRoundTrips(comparison: Comparison, program: Program): string | undefined {
  const { step, isCalm, plain, repaired } = comparison;
  // The response to a call with `acks: 0` would count, if it arrives while the next call waits for its metadata.
  if (program.metadataMaxAge < FAR_MS && step.calls.some((call) => isUnacknowledged(comparison, program, call)))
    return undefined;
  const isFar = step.kind === 'transaction' || step.link === 'far';
  const isComparable =
    isFar && isCalm && [...plain.calls, plain.end ?? 'resolved'].every((each) => each === 'resolved');
  return isComparable && repaired.roundTrips > plain.roundTrips
    ? `${repaired.roundTrips}, not ${plain.roundTrips}`
    : undefined;
}
