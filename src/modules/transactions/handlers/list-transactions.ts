/**
 * ListTransactions (66): the transactional ids that this broker coordinates. Clients merge all brokers' responses.
 *
 * Version notes: 1 can filter by how long a transaction has been open, and 2 by a pattern for the id.
 */

import { compileClientPattern } from '../../../broker/client-pattern.ts';
import type { HandlerServices } from '../../../broker/handlers/handler-services.ts';
import { type AnyHandler, defineHandler, type RequestContext } from '../../../broker/network/dispatch.ts';
import { TRANSACTIONAL_ID } from '../../../broker/security/rights.ts';
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import { listTransactionsApi } from '../../../kafka-protocol/messages/list-transactions.ts';
import { sleep } from '../../../std/sleep.ts';
import type { TransactionCoordinator } from '../transaction-coordinator.ts';
import type { TransactionShard } from '../transaction-shard.ts';
import type { TransactionalId } from '../transactional-id.ts';
import { STATE_NAMES } from './transaction-names.ts';

type Machine = Pick<HandlerServices, 'clock' | 'timers'>;

const SLICE_MS = 5;
const KNOWN_STATES: readonly string[] = Object.values(STATE_NAMES);

export function listTransactionsHandler(coordinator: TransactionCoordinator, machine: Machine): AnyHandler {
  return defineHandler({
    api: listTransactionsApi,
    access: [TRANSACTIONAL_ID.describe],
    async handle({ stateFilters, producerIdFilters, durationFilter, transactionalIdPattern }, context) {
      const { rights } = context;
      const nowMs = coordinator.nowMs();
      const states = new Set(stateFilters);
      const producerIds = new Set(producerIdFilters);
      const isWanted = ({ transactionalId, status, current, partitions, startedMs }: TransactionalId): boolean => {
        if (states.size > 0 && !states.has(STATE_NAMES[status])) return false;
        if (producerIds.size > 0 && !producerIds.has(current.producerId)) return false;
        if (durationFilter >= 0 && (partitions.length === 0 || nowMs - startedMs <= durationFilter)) return false;
        return rights.has(TRANSACTIONAL_ID.describe, transactionalId);
      };
      const answers = await Promise.all([...coordinator.shards()].map(readShard));
      let errorCode = coordinator.listingError();
      const wanted: TransactionalId[][] = [];
      for (const answer of answers) {
        // Otherwise a shard that is loading, or has just been deposed, would make the list silently incomplete.
        if (typeof answer === 'number') errorCode = ErrorCode.COORDINATOR_LOAD_IN_PROGRESS;
        else wanted.push(answer.filter(isWanted));
      }
      const listed = transactionalIdPattern
        ? await matching(wanted.flat(), transactionalIdPattern, machine, context)
        : wanted.flat();
      if (listed === undefined) {
        return { errorCode: ErrorCode.INVALID_REGULAR_EXPRESSION, unknownStateFilters: [], transactionStates: [] };
      }
      const transactionStates = listed.map(({ transactionalId, current, status }) => ({
        transactionalId,
        producerId: current.producerId,
        transactionState: STATE_NAMES[status],
      }));
      const unknownStateFilters = stateFilters.filter((state) => !KNOWN_STATES.includes(state));
      return { errorCode, unknownStateFilters, transactionStates };
    },
  });
}

/** Undefined if the pattern is invalid. Other work runs in between, because there can be a million ids. */
async function matching(
  all: readonly TransactionalId[],
  pattern: string,
  { clock, timers }: Machine,
  context: RequestContext,
): Promise<TransactionalId[] | undefined> {
  const longest = all.reduce((length, { transactionalId }) => Math.max(length, transactionalId.length), 0);
  const matches = compileClientPattern(pattern, longest);
  if (typeof matches === 'string') return undefined;
  const found: TransactionalId[] = [];
  let sinceMs = clock.monotonicMs();
  for (const each of all) {
    if (matches(each.transactionalId)) found.push(each);
    if (clock.monotonicMs() - sinceMs < SLICE_MS) continue;
    await sleep(timers, 0);
    if (context.isClosed) break;
    sinceMs = clock.monotonicMs();
  }
  return found;
}

function readShard(shard: TransactionShard): Promise<readonly TransactionalId[] | ErrorCode> {
  return new Promise((resolve) => {
    if (shard.availability() === ErrorCode.NOT_COORDINATOR) return resolve([]);
    shard.read((errorCode, state) => resolve(errorCode === ErrorCode.NONE ? [...state.all()] : errorCode));
  });
}
