/**
 * Checks a history like Jepsen's Kafka workload, and also for dense offsets and quorum acknowledgements.
 *
 * A send with an unknown outcome may be stored once or not at all. Without the final read, missing records are not
 * reported and `complete` is false.
 */
import { type HistoryEvent, isClientEvent, Mark, pairOperations } from '../history/history.ts';
import { mayDuplicate, type Operation, placed } from '../history/operation.ts';
import { checkAnswers } from './check-answers.ts';
import { checkContents } from './check-contents.ts';
import { checkGroups } from './check-groups.ts';
import { checkKafkajsTransactions } from './check-kafkajs-transactions.ts';
import { checkOrder } from './check-order.ts';
import { checkSequences } from './check-sequences.ts';
import { checkTables } from './check-tables.ts';
import { checkTransactions, type TransactionStatistics } from './check-transactions.ts';
import { locateKeyless } from './locate-keyless.ts';
import { type Observations, observe, topicLives } from './observations.ts';
import { Findings, type Violation, type ViolationKind } from './violation.ts';

export interface Verdict {
  readonly counts: Readonly<Partial<Record<ViolationKind, number>>>;
  /** The first few of each kind, in the order of the history. */
  readonly examples: readonly Violation[];
  /** Every key that was sent to was read to its end after healing. */
  readonly complete: boolean;
  readonly statistics: Statistics;
  readonly transactions: TransactionStatistics;
}

export interface Statistics {
  readonly attemptedRecords: number;
  readonly acknowledgedRecords: number;
  readonly failedRecords: number;
  readonly unknownRecords: number;
  /** Records with an unknown outcome that a consumer read. */
  readonly unknownPresentRecords: number;
  readonly acknowledgedReadRecords: number;
  /** Values at several offsets by producers that may duplicate. */
  readonly allowedDuplicates: number;
  readonly polls: number;
  readonly commits: number;
  readonly endOffsetReads: number;
  /** Polls whose response the client had buffered. Only their contents are checked. */
  readonly lateAnswers: number;
}

export function checkHistory(recorded: readonly HistoryEvent[]): Verdict {
  const events = locateKeyless(recorded);
  const operations = pairOperations(events);
  const lives = topicLives(events);
  const observations = observe(operations, lives.before);
  const findings = new Findings();
  const readToEnd = new Set<number>();
  for (const event of events) {
    if (!isClientEvent(event) && event.f === Mark.finalReads)
      for (const key of event.value as number[]) readToEnd.add(key);
  }
  checkContents(observations, readToEnd, findings);
  const lateAnswers = checkOrder(operations, observations, findings);
  checkSequences(operations, observations, readToEnd, findings);
  checkAnswers(events, operations, observations, findings, lives);
  checkGroups(operations, observations, findings, lives);
  checkTables(events, operations, readToEnd, findings);
  checkKafkajsTransactions(events, operations, findings);
  const transactions = checkTransactions(events, operations, findings);
  return {
    counts: Object.fromEntries(findings.counts),
    examples: findings.examples.sort((a, b) => a.index - b.index),
    complete: [...observations.keys()].every((key) => readToEnd.has(key)),
    statistics: { ...countRecords(operations, observations), lateAnswers },
    transactions,
  };
}

function countRecords(operations: readonly Operation[], observations: Observations): Omit<Statistics, 'lateAnswers'> {
  const records = { ok: 0, fail: 0, info: 0 };
  let acknowledgedRead = 0;
  let unknownPresent = 0;
  let allowedDuplicates = 0;
  const keylessSeen = new Set<number>();
  for (const { sent } of observations.values()) {
    for (const { value, operation, read, offsets } of sent.values()) {
      if (operation.invoke.keyless !== undefined) {
        if (keylessSeen.has(value)) {
          allowedDuplicates += 1;
          continue;
        }
        keylessSeen.add(value);
      }
      records[operation.type] += 1;
      if (operation.type === 'ok' && read) acknowledgedRead += 1;
      if (operation.type === 'info' && read) unknownPresent += 1;
      if (offsets.size > 1 && mayDuplicate(operation)) allowedDuplicates += 1;
    }
  }
  const completed = (f: Operation['f']): number =>
    operations.filter((operation) => operation.f === f && operation.type === 'ok').length;
  return {
    attemptedRecords: records.ok + records.fail + records.info,
    acknowledgedRecords: records.ok,
    failedRecords: records.fail,
    unknownRecords: records.info,
    unknownPresentRecords: unknownPresent,
    acknowledgedReadRecords: acknowledgedRead,
    allowedDuplicates,
    polls: completed('poll'),
    commits: completed('commit'),
    endOffsetReads: completed('list-offsets'),
  };
}

/** Acknowledgements in time order (ns), for computing gaps and throughput. */
export function acknowledgements(
  operations: readonly Operation[],
): { time: number; records: number; latencyNs: number }[] {
  const result = [];
  for (const operation of operations) {
    if (operation.f !== 'send' || operation.type !== 'ok') continue;
    const time = operation.completion!.time;
    result.push({ time, records: [...placed(operation)].length, latencyNs: time - operation.invoke.time });
  }
  return result.sort((a, b) => a.time - b.time);
}
