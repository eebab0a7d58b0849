/**
 * ListTransactions (66): the transactional ids that this broker coordinates. Clients merge all brokers' responses.
 *
 * Version notes: 1 can filter by how long a transaction has been open.
 */

import { type AnyHandler, defineHandler } from '../../../broker/network/dispatch.ts';
import { TRANSACTIONAL_ID } from '../../../broker/security/rights.ts';
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import { listTransactionsApi } from '../../../kafka-protocol/messages/list-transactions.ts';
import type { TransactionCoordinator } from '../transaction-coordinator.ts';
import type { TransactionShard } from '../transaction-shard.ts';
import type { TransactionalId } from '../transactional-id.ts';
import { STATE_NAMES } from './transaction-names.ts';

const KNOWN_STATES: readonly string[] = Object.values(STATE_NAMES);

export function listTransactionsHandler(coordinator: TransactionCoordinator): AnyHandler {
  return defineHandler({
    api: listTransactionsApi,
    access: [TRANSACTIONAL_ID.describe],
    async handle({ stateFilters, producerIdFilters, durationFilter }, { rights }) {
      const nowMs = coordinator.nowMs();
      const [states, producerIds] = [new Set(stateFilters), new Set(producerIdFilters)];
      const isWanted = ({ transactionalId, status, current, partitions, startedMs }: TransactionalId): boolean => {
        if (states.size > 0 && !states.has(STATE_NAMES[status])) return false;
        if (producerIds.size > 0 && !producerIds.has(current.producerId)) return false;
        if (durationFilter >= 0 && (partitions.length === 0 || nowMs - startedMs <= durationFilter)) return false;
        return rights.has(TRANSACTIONAL_ID.describe, transactionalId);
      };
      let errorCode: ErrorCode = ErrorCode.NONE;
      const transactionStates = [];
      for (const answer of await Promise.all([...coordinator.shards()].map(readShard))) {
        // Otherwise a loading shard would make the list silently incomplete.
        if (answer === ErrorCode.COORDINATOR_LOAD_IN_PROGRESS) errorCode = answer;
        if (typeof answer === 'number') continue;
        for (const { transactionalId, current, status } of answer.filter(isWanted)) {
          const { producerId } = current;
          transactionStates.push({ transactionalId, producerId, transactionState: STATE_NAMES[status] });
        }
      }
      const unknownStateFilters = stateFilters.filter((state) => !KNOWN_STATES.includes(state));
      return { errorCode, unknownStateFilters, transactionStates };
    },
  });
}

function readShard(shard: TransactionShard): Promise<readonly TransactionalId[] | ErrorCode> {
  return new Promise((resolve) => {
    shard.read((errorCode, state) => resolve(errorCode === ErrorCode.NONE ? [...state.all()] : errorCode));
  });
}
