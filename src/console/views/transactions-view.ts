import { listTransactions, type Transaction } from '../../client/admin/transactions.ts';
import { nameOf } from '../../client/topic-partition.ts';
import { TRANSACTION_STATE_TOPIC } from '../../kafka-protocol/internal-topics.ts';
import { entryOf } from '../../std/entry-of.ts';
import type { ClusterWatch } from '../watch/cluster-watch.ts';
import { LatestAnswer } from '../watch/latest-answer.ts';
import type { ViewContext } from './view.ts';

const answers = new WeakMap<ClusterWatch, LatestAnswer<Transaction[]>>();

export async function transactionsView(context: ViewContext) {
  const { client, watch, look } = context;
  const latest = entryOf(answers, watch, () => new LatestAnswer<Transaction[]>());
  await latest.renew(context, 0, () => listTransactions(client, false));
  if (latest.answer === undefined) throw latest.error ?? new Error('A transaction coordinator has not responded yet');
  const coordinating = look.partitions.filter(({ topic }) => topic === TRANSACTION_STATE_TOPIC);
  return {
    atMs: look.atMs,
    isComplete: latest.isCurrent && coordinating.every(({ leader }) => leader !== undefined),
    transactions: latest.answer.map(({ transactionalId: name, partitions, startedMs, ...rest }) => ({
      ...rest,
      name,
      startedMs: startedMs!,
      ageMs: Math.max(0, client.clock.wallMs() - startedMs!),
      partitions: partitions.map(nameOf),
    })),
  };
}
