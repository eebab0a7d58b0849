/**
 * Keeps a transaction from committing after a sequence conflict. One of the two batches may be a delayed one of an
 * aborted transaction. Rejecting the other is not enough, because its client may have stopped waiting for the response.
 */
import { definePeerService, json } from '../../broker/calls/peer-service.ts';
import type { CoordinatorCore } from '../../broker/coordinator/coordinator.ts';
import type { CommitVeto, VetoCommit } from '../../broker/partition/transaction.ts';
import { sleep } from '../../std/sleep.ts';
import type { TransactionCoordinator } from './transaction-coordinator.ts';

export const VETO = definePeerService({
  name: 'transactions.veto',
  request: json<CommitVeto>(),
  response: json<{ readonly isDurable: boolean }>(),
});

const TIMEOUT_MS = 5_000;
const RETRY_MS = 200;
/** A gateway holds the producer's request no longer than this. */
const PATIENCE_MS = 20_000;

/** Serves the vetoes of all brokers, and returns the function that sends this broker's. */
export function serveCommitVetoes(
  { cluster, raft, environment: { clock, timers } }: CoordinatorCore,
  coordinator: Pick<TransactionCoordinator, 'shardOf' | 'leaderOf'>,
): VetoCommit {
  VETO.serve(raft, (veto) => {
    const shard = coordinator.shardOf(veto.transactionalId);
    if (typeof shard === 'number') return { isDurable: false };
    return new Promise<{ isDurable: boolean }>((resolve) => shard.veto(veto, (isDurable) => resolve({ isDurable })));
  });
  return async (veto) => {
    const untilMs = clock.monotonicMs() + PATIENCE_MS;
    while (clock.monotonicMs() < untilMs) {
      const broker = coordinator.leaderOf(veto.transactionalId);
      const call = broker === undefined ? undefined : VETO.call(cluster.routes, broker, veto, TIMEOUT_MS);
      const response = await call?.catch(() => undefined);
      if (response?.isDurable === true) return;
      await sleep(timers, RETRY_MS);
    }
  };
}
