/**
 * A transaction is committed if its producer was told so or if anybody read one of its records. That fixes what each
 * partition holds, and every committed read must agree: record by record, or in a compacted topic key by key.
 */
import type { TextRecord } from '../../support/clients/committed-records.ts';
import { type ClientEvent, type HistoryEvent, Mark } from '../history/history.ts';
import type { Operation } from '../history/operation.ts';
import type { Findings } from './violation.ts';

type Commit = Extract<Operation, { f: 'commit-transaction' }>;
type Read = ClientEvent<'read-committed'>;

interface Write {
  readonly record: TextRecord;
  readonly commit: Commit;
}

export interface TransactionStatistics {
  readonly committed: number;
  /** Commits that were not acknowledged, except those of fenced producers. */
  readonly unknown: number;
  readonly fenced: number;
  /** Committed records that compaction removed, and how many were their key's final tombstone. */
  readonly compactedRecords: number;
  readonly compactedDeletions: number;
}

const describe = (partition: string, record: TextRecord): string => `${JSON.stringify(record)} of ${partition}`;

export function checkTransactions(
  events: readonly HistoryEvent[],
  operations: readonly Operation[],
  findings: Findings,
): TransactionStatistics {
  const commits = operations.filter((operation) => operation.f === 'commit-transaction');
  const reads = operations.flatMap((read) =>
    read.f === 'read-committed' && read.type === 'ok' ? read.completion! : [],
  );
  const seen = seenCommits(commits, reads, findings);
  const committed = commits.filter((commit) => commit.type === 'ok' || seen.has(commit));
  const logs = logsOf(committed);
  let [compactedRecords, compactedDeletions] = [0, 0];
  for (const read of reads) {
    const { partition, from, to, isCompacted, records } = read.value;
    const end = read.final ? Number.POSITIVE_INFINITY : to;
    const writes = (logs.get(partition) ?? []).filter(({ record: [offset] }) => offset >= from && offset < end);
    if (isCompacted) {
      const deletions = checkLastValues(read, writes, findings);
      if (!read.final) continue;
      compactedRecords += writes.length - records.length;
      compactedDeletions += deletions;
    } else checkWhole(read, writes, seen, findings);
  }
  for (const { invoke } of committed) {
    if (invoke.value.isFenced) findings.add('zombie-commit', invoke, `A fenced ${invoke.value.group} committed`);
  }
  checkInputs(events, committed, findings);
  return {
    committed: committed.length,
    unknown: commits.filter(({ type, invoke }) => type === 'info' && !invoke.value.isFenced).length,
    fenced: commits.filter(({ invoke }) => invoke.value.isFenced).length,
    compactedRecords,
    compactedDeletions,
  };
}

/** Returns the transactions with a record that was read, and reports dirty reads. */
function seenCommits(commits: readonly Commit[], reads: readonly Read[], findings: Findings): Set<Commit> {
  const writers = new Map<string, Commit>();
  for (const commit of commits) {
    for (const [partition, record] of commit.invoke.value.writes) writers.set(describe(partition, record), commit);
  }
  const seen = new Set<Commit>();
  for (const read of reads) {
    let last = -1;
    for (const record of read.value.records) {
      const name = describe(read.value.partition, record);
      const commit = writers.get(name);
      if (commit !== undefined && commit.invoke.index < read.index) seen.add(commit);
      else findings.add('dirty-read', read, `${name} was read, which nobody had asked to commit`);
      if (record[0] <= last) findings.add('int-nonmonotonic-poll', read, `${name} was read after offset ${last}`);
      [last] = record;
    }
  }
  return seen;
}

/** By partition, in the order of offsets. */
function logsOf(committed: readonly Commit[]): Map<string, Write[]> {
  const logs = new Map<string, Write[]>();
  for (const commit of committed) {
    for (const [partition, record] of commit.invoke.value.writes) {
      if (!logs.has(partition)) logs.set(partition, []);
      logs.get(partition)!.push({ record, commit });
    }
  }
  for (const log of logs.values()) log.sort((a, b) => a.record[0] - b.record[0]);
  return logs;
}

function checkWhole(read: Read, writes: readonly Write[], seen: ReadonlySet<Commit>, findings: Findings): void {
  const { partition, records } = read.value;
  const found = new Set(records.map((record) => describe(partition, record)));
  for (const { record, commit } of writes) {
    if (found.has(describe(partition, record))) continue;
    const detail = `${describe(partition, record)}, committed at event ${commit.invoke.index}, is missing`;
    findings.add(seen.has(commit) ? 'torn-transaction' : 'lost-transaction', read, detail);
  }
}

/** Returns the number of deleted keys that were compacted away. */
function checkLastValues(read: Read, writes: readonly Write[], findings: Findings): number {
  const found = new Map(read.value.records.map(([, key, value]) => [key, value]));
  let gone = 0;
  for (const [key, value] of new Map(writes.map(({ record: [, key, value] }) => [key, value]))) {
    if (value === null && !found.has(key)) gone++;
    else if (found.get(key) !== value) {
      const detail = `Key ${key} of ${read.value.partition} ends with ${found.get(key)} instead of ${value}`;
      findings.add(value === null ? 'undeleted-key' : 'lost-last-value', read, detail);
    }
  }
  return gone;
}

function checkInputs(events: readonly HistoryEvent[], committed: readonly Commit[], findings: Findings): void {
  const end = events.findLast(({ f }) => f === Mark.finalPositions);
  if (end === undefined) return;
  for (const [group, position] of Object.entries(end.value as Record<string, number>)) {
    const inputs = committed.flatMap(({ invoke: { value } }) => (value.group === group ? value.input : []));
    const wrong = inputs.findIndex((input, at) => input !== at);
    if (wrong !== -1) findings.add('not-once', end, `${group} processed input ${inputs[wrong]} instead of ${wrong}`);
    else if (inputs.length !== position) {
      findings.add('not-once', end, `${group} is at ${position} after it processed ${inputs.length} inputs`);
    }
  }
}
