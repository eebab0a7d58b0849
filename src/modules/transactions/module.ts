import { RECOVERY } from '../../admin-api/recovery.ts';
import { serve } from '../../admin-api/serve.ts';
import type { BrokerCore, BrokerModule } from '../../broker/module.ts';
import { recoveryRules } from '../../broker/recovery/recovery.ts';
import type { GroupCoordinator } from '../groups/group-coordinator.ts';
import { serveCommitVetoes } from './commit-vetoes.ts';
import { transactionHandlers } from './handlers/transaction-handlers.ts';
import { OrphanedTransactions } from './orphaned-transactions.ts';
import { TransactionCoordinator } from './transaction-coordinator.ts';
import { transactionFindings } from './transaction-findings.ts';
import { TRANSACTION_METRICS } from './transaction-metrics.ts';

/** Producer ids and transactions. A partition's own state for them is replicated, and so is part of the core. */
export function transactionsModule(core: BrokerCore, groups: GroupCoordinator): BrokerModule {
  const { cluster, raft, audit } = core;
  const { clock, timers } = core.environment;
  const transactions = new TransactionCoordinator(core);
  return {
    coordinator: transactions,
    partitionHooks: { askTransaction: transactions.ask, vetoCommit: serveCommitVetoes(core, transactions) },
    start() {
      const orphans = new OrphanedTransactions({ cluster, raft, coordinator: transactions });
      return {
        handlers: () => transactionHandlers({ transactions, groups, cluster, audit, clock, timers }),
        commands: [
          serve(RECOVERY.endTransactions, async () => ({ ended: (await orphans.end()) ?? null }), recoveryRules(raft)),
        ],
        metrics: (registry) => TRANSACTION_METRICS.register(registry, { transactions, cluster }),
        limits: [transactions.idMeter],
        findings: () => transactionFindings({ transactions, cluster }),
      };
    },
  };
}
