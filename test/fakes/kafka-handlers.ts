import { createHandlers } from '../../src/broker/handlers/handlers.ts';
import type { HandlerTable } from '../../src/broker/network/dispatch.ts';
import { groupHandlers } from '../../src/modules/groups/handlers/group-handlers.ts';
import { transactionHandlers } from '../../src/modules/transactions/handlers/transaction-handlers.ts';
import { FakeBroker } from './fake-broker.ts';
import { fakeCoordinator } from './fake-coordinator.ts';

/** The handlers of all of Kafka's APIs that are served. */
export function kafkaHandlers(broker = new FakeBroker()): HandlerTable {
  const { cluster, transactions } = broker.services;
  const groups = fakeCoordinator(broker);
  const handlers = createHandlers(broker.services);
  for (const handler of groupHandlers(groups, transactions, broker.services.audit)) handlers.add(handler);
  for (const handler of transactionHandlers({ transactions, groups, cluster })) handlers.add(handler);
  return handlers;
}
