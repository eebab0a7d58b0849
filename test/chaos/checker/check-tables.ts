/** Checks that an exported table has exactly the topic's records, each once and at its offset. */
import { type HistoryEvent, isClientEvent, Mark, type Polled } from '../history/history.ts';
import { type Operation, polled } from '../history/operation.ts';
import type { Findings } from './violation.ts';

/** Checks only `readToEnd`, the keys that were fully read. */
export function checkTables(
  events: readonly HistoryEvent[],
  operations: readonly Operation[],
  readToEnd: ReadonlySet<number>,
  findings: Findings,
): void {
  const tables = events.filter((event) => !isClientEvent(event) && event.f === Mark.tableRead);
  if (tables.length === 0) return;
  const inTopic = finalRecords(operations);
  for (const event of tables) {
    for (const [name, rows] of Object.entries(event.value as Polled)) {
      const key = Number(name);
      if (!readToEnd.has(key)) continue;
      const records = inTopic.get(key) ?? new Map<number, number>();
      const found = new Set<number>();
      for (const [offset, value] of rows) {
        const expected = records.get(offset);
        if (found.has(offset)) {
          findings.add('exported-twice', event, `The table has offset ${offset} of key ${key} again, with ${value}`);
        } else if (value !== expected) {
          const there = expected === undefined ? 'nothing' : expected;
          const detail = `The table has ${value} at offset ${offset} of key ${key}, where the topic has ${there}`;
          findings.add('exported-wrong', event, detail);
        }
        found.add(offset);
      }
      for (const [offset, value] of records) {
        if (found.has(offset)) continue;
        findings.add('not-exported', event, `The table has no row for ${value} at offset ${offset} of key ${key}`);
      }
    }
  }
}

/** key → offset → value, from the final read. */
export function finalRecords(operations: readonly Operation[]): Map<number, Map<number, number>> {
  const found = new Map<number, Map<number, number>>();
  for (const operation of operations) {
    if (operation.f !== 'poll' || operation.completion?.final !== true) continue;
    for (const { key, records } of polled(operation)) {
      const known = found.get(key) ?? new Map<number, number>();
      found.set(key, known);
      for (const [offset, value] of records) known.set(offset, value);
    }
  }
  return found;
}
