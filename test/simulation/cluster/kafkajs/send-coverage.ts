/** Coverage counters for the sends of a run. */
import type { Send, SendLedger } from './send-ledger.ts';

export function countSends(ledger: SendLedger): Record<string, number> {
  const resolved = ledger.sends.filter(({ isResolved }) => isResolved);
  const judged = resolved.filter(({ isPromised }) => isPromised);
  const retried = judged.filter(({ attempts }) => attempts > 1);
  const copies = ({ messages }: Send): number[] => messages.map((message) => ledger.copiesOf(message).length);
  const transactions = [...new Set(ledger.sends.map(({ transaction }) => transaction))];
  const ended = (outcome: string): number => transactions.filter((each) => each?.outcome === outcome).length;
  return {
    judgedSends: judged.length,
    judgedRecords: judged.reduce((sum, { messages }) => sum + messages.length, 0),
    retriedSends: retried.length,
    retriedExactlyOnce: retried.filter(({ promises }) => promises.storesOnce).length,
    sendsWithDuplicates: judged.filter((send) => copies(send).some((count) => count > 1)).length,
    failedSends: ledger.sends.length - resolved.length,
    sendsWithoutGateway: resolved.length - judged.length,
    // Shows that the model has the faults of kafkajs.
    lostWithoutGateway: resolved.flatMap(copies).filter((count) => count === 0).length,
    committedTransactions: ended('committed'),
    abortedTransactions: ended('aborted'),
    unknownTransactions: ended('unknown'),
  };
}
