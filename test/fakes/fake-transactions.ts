/** A fake broker's transaction coordinator. Commands apply one turn later, and all markers succeed. */

import type { CoordinatorDefinition } from '../../src/broker/coordinator/coordinator.ts';
import type { HandlerServices } from '../../src/broker/handlers/handler-services.ts';
import { TRANSACTIONAL_ID } from '../../src/broker/security/rights.ts';
import { ConnectionOrder } from '../../src/modules/transactions/connection-order.ts';
import { decodeTransactionCommand } from '../../src/modules/transactions/transaction-command.ts';
import type { TransactionCoordinator } from '../../src/modules/transactions/transaction-coordinator.ts';
import { TransactionShard } from '../../src/modules/transactions/transaction-shard.ts';
import { TransactionState } from '../../src/modules/transactions/transaction-state.ts';
import { logIndex, term } from '../../src/std/brands.ts';

const CONFIG = { timeoutMaxMs: 2 ** 31 - 1, settleWaitMs: 10, idExpirationMs: 1_000_000 };

export function fakeTransactions({
  cluster,
  timers,
  clock,
}: Pick<HandlerServices, 'cluster' | 'timers' | 'clock'>): TransactionCoordinator {
  const state = new TransactionState();
  let index = 0;
  const shard: TransactionShard = new TransactionShard({
    log: {
      isLeader: true,
      isReady: true,
      term: 1,
      propose: (bytes, done) =>
        timers.soon(() => {
          const command = decodeTransactionCommand(bytes);
          const result = state.apply(command, ++index);
          if ('transactionalId' in command) shard.applied(command.transactionalId);
          done({ kind: 'applied', index: logIndex(index), term: term(1), result });
        }),
      readBarrier: (done) => timers.soon(() => done(true)),
    },
    state,
    environment: { clock, timers },
    config: CONFIG,
    markers: { send: (transaction) => timers.soon(() => transaction.confirmed()) },
    outcomes: { committed: 0, aborted: 0, timed_out: 0 },
    newProducerId: () => cluster.allocateProducerId(1),
    stampMs: () => 0,
    agreedMs: () => undefined,
  });
  shard.leadershipChanged();
  const coordinator: Partial<TransactionCoordinator> = {
    config: CONFIG,
    definition: { keyType: 1, right: TRANSACTIONAL_ID.describe } as CoordinatorDefinition,
    connections: new ConnectionOrder(true, clock),
    groupConnections: new ConnectionOrder(true, clock),
    takenOverMs: () => undefined,
    nowMs: () => 0,
    shardOf: () => shard,
    shards: () => [shard],
    listingError: () => 0,
    locate: async () => ({ brokerId: cluster.brokerId, host: 'host1', port: 9001, rack: null }),
  };
  return coordinator as TransactionCoordinator;
}
