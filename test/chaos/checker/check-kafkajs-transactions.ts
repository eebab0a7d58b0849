/** One kafkajs producer runs transactions with rising values. Each must be read whole and once, or not at all. */
import { type HistoryEvent, isClientEvent, Mark } from '../history/history.ts';
import type { Operation } from '../history/operation.ts';
import type { Findings } from './violation.ts';

export function checkKafkajsTransactions(
  events: readonly HistoryEvent[],
  operations: readonly Operation[],
  findings: Findings,
): void {
  const read = events.find((event) => !isClientEvent(event) && event.f === Mark.committedValues);
  if (read === undefined) return;
  const unclaimed = new Set<number>();
  for (const [partition, values] of (read.value as number[][]).entries()) {
    let highest = Number.NEGATIVE_INFINITY;
    for (const value of values) {
      const where = `Value ${value} of a kafkajs transaction in partition ${partition}`;
      if (unclaimed.has(value)) findings.add('duplicate', read, `${where} was read again`);
      else if (value < highest) findings.add('sequence-reordered', read, `${where} was read after ${highest}`);
      unclaimed.add(value);
      highest = Math.max(highest, value);
    }
  }
  for (const operation of operations) {
    if (operation.f !== 'kafkajs-transaction') continue;
    const { type, invoke, completion = invoke } = operation;
    const found = invoke.value.filter((value) => unclaimed.delete(value)).length;
    const facts = `${found} of the ${invoke.value.length} records of the kafkajs transaction from value ${invoke.value[0]}`;
    if (type === 'fail' && found > 0) findings.add('dirty-read', completion, `${facts} were read, although it aborted`);
    else if (found > 0 && found < invoke.value.length)
      findings.add('torn-transaction', completion, `Only ${facts} were read`);
    else if (type === 'ok' && found === 0) findings.add('lost-transaction', completion, `${facts} were read`);
  }
  for (const value of unclaimed) findings.add('never-sent', read, `No kafkajs transaction sent value ${value}`);
}
