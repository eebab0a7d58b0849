import { findCoordinatorHandler } from '../../src/broker/handlers/find-coordinator.ts';
import { createHandlers } from '../../src/broker/handlers/handlers.ts';
import type { HandlerTable } from '../../src/broker/network/dispatch.ts';
import { groupHandlers } from '../../src/modules/groups/handlers/group-handlers.ts';
import { jobIdsHandler } from '../../src/modules/queues/job-ids/job-ids-handler.ts';
import { jobsHandler } from '../../src/modules/queues/jobs/jobs-handler.ts';
import { LetterMarker } from '../../src/modules/queues/jobs/letter-marker.ts';
import { LedShares } from '../../src/modules/queues/led-shares.ts';
import type { LedSchedules } from '../../src/modules/queues/schedules/led-schedules.ts';
import { schedulesHandler } from '../../src/modules/queues/schedules/schedules-handler.ts';
import { shareHandlers } from '../../src/modules/queues/share-handlers.ts';
import { ShareSessions } from '../../src/modules/queues/share-sessions.ts';
import { initProducerIdHandler } from '../../src/modules/transactions/handlers/init-producer-id.ts';
import { transactionHandlers } from '../../src/modules/transactions/handlers/transaction-handlers.ts';
import { storedTime } from '../../src/std/due-time.ts';
import type { SeededRandom } from '../../src/std/seeded-random.ts';
import { budgetsOf } from '../../src/std/work-budgets.ts';
import { FakeBroker } from './fake-broker.ts';
import { fakeCoordinator } from './fake-coordinator.ts';

/** The handlers of all of Kafka's APIs that are served. */
export function kafkaHandlers(broker = new FakeBroker(), random?: SeededRandom): HandlerTable {
  const { transactions } = broker;
  const { audit } = broker.services;
  const groups = fakeCoordinator(broker, random);
  const handlers = createHandlers(broker.services);
  handlers.add(findCoordinatorHandler(broker.services, [groups, transactions]));
  for (const handler of groupHandlers(groups, audit)) handlers.add(handler);
  for (const handler of transactionHandlers({ ...broker.services, transactions, groups })) handlers.add(handler);
  const unused = () => undefined;
  const shares = new LedShares({
    dueTimes: () => storedTime,
    budgets: budgetsOf({}),
    ...broker.services,
    stampMs: () => 0,
    jobClockMs: () => 0,
    coordinatorOf: unused,
    onDeadRecords: unused,
    fail: unused,
  });
  const sessions = new ShareSessions({
    sessionsMax: 10,
    clock: broker.services.clock,
    releaseLocks: async () => undefined,
    lockHolders: () => new Set(),
  });
  for (const handler of shareHandlers({ ...broker.services, shares, sessions })) handlers.add(handler);
  handlers.add(jobsHandler({ ...broker.services, shares, marker: new LetterMarker(broker.services.clock, () => []) }));
  // The fake broker's logs are no partitions, so no request gets as far as the schedules.
  handlers.add(jobIdsHandler({ ...broker.services, shares, nowMs: () => 0 }));
  handlers.add(schedulesHandler({ ...broker.services, schedules: {} as LedSchedules }));
  return handlers;
}

/** The handlers that a producer or an admin client needs: the core's, and InitProducerId. */
export function basicHandlers({ services, transactions }: FakeBroker): HandlerTable {
  const handlers = createHandlers(services);
  handlers.add(initProducerIdHandler(transactions, services.cluster));
  return handlers;
}
