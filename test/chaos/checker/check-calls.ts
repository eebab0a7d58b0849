/** Checks the calls of one shared producer. They are not in the history, whose values must be unique. */
import type { RecordMetadata } from 'kafkajs';

export interface SentRecord {
  readonly topic: string;
  /** The values of one call differ, but other calls may have the same. */
  readonly value: string;
}

export interface StoredRecord extends SentRecord {
  readonly partition: number;
  readonly offset: number;
}

export interface Call {
  readonly records: readonly SentRecord[];
  readonly returned: readonly Pick<RecordMetadata, 'topicName' | 'partition' | 'baseOffset'>[];
  /** In a transaction, a call is acknowledged by the commit. The calls of an aborted one are left out. */
  readonly outcome: 'acknowledged' | 'unknown';
}

type Report = (problem: string, record: SentRecord) => void;

const nameOf = ({ topic, value }: SentRecord): string => `"${value}" in ${topic}`;

/** `calls` are in the order in which they were made. Returns a line for each kind of violation. */
export function checkCalls(calls: readonly Call[], stored: readonly StoredRecord[]): string[] {
  const found: { problem: string; record: SentRecord }[] = [];
  const report: Report = (problem, record) => found.push({ problem, record });
  checkCounts(calls, stored, report);
  checkOffsets(calls, stored, report);
  return [...Map.groupBy(found, ({ problem }) => problem)].map(
    ([problem, all]) => `${all.length} records ${problem}, such as ${nameOf(all[0]!.record)}`,
  );
}

function checkCounts(calls: readonly Call[], stored: readonly StoredRecord[], report: Report): void {
  const recordsOf = (wanted: Call['outcome']): SentRecord[] =>
    calls.flatMap(({ outcome, records }) => (outcome === wanted ? records : []));
  const unclaimed = Map.groupBy(stored, nameOf);
  const claim = (record: SentRecord): boolean => unclaimed.get(nameOf(record))?.pop() !== undefined;
  for (const record of recordsOf('acknowledged')) if (!claim(record)) report('were lost', record);
  for (const record of recordsOf('unknown')) claim(record);
  for (const record of [...unclaimed.values()].flat()) report('were stored twice or despite an abort', record);
}

function checkOffsets(calls: readonly Call[], stored: readonly StoredRecord[], report: Report): void {
  const values = new Map(
    stored.map(({ topic, partition, offset, value }) => [`${topic}/${partition}@${offset}`, value]),
  );
  const ends = new Map<string, number>();
  for (const { records, returned } of calls.filter(({ outcome }) => outcome === 'acknowledged')) {
    const unplaced = new Set(records);
    for (const { topicName, partition, baseOffset } of returned) {
      const log = `${topicName}/${partition}`;
      let offset = Number(baseOffset);
      for (const record of unplaced) {
        if (record.topic !== topicName || record.value !== values.get(`${log}@${offset}`)) continue;
        if (offset < (ends.get(log) ?? 0)) report('are not after those of the previous call', record);
        unplaced.delete(record);
        ends.set(log, ++offset);
      }
    }
    for (const record of unplaced) report('are not at the offset that their call returned', record);
  }
}
