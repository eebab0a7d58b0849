/**
 * FindCoordinator (10): which broker answers for a group or a transactional id.
 *
 * Behaviour: names a broker of the Metadata list, or COORDINATOR_NOT_AVAILABLE (retriable) while the partition of `__consumer_offsets` or `__transaction_state` that it is in has no leader; the first call creates that topic.
 * The empty group id has one, too: it may store offsets. Share groups do not exist: their key type is refused with UNSUPPORTED_VERSION, so that nobody waits for a coordinator that never comes.
 *
 * Version notes: 1+ key type; 4+ many keys at once and the answer in an array.
 */
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { findCoordinatorApi } from '../../kafka-protocol/messages/find-coordinator.ts';
import type { GroupCoordinator } from '../../modules/groups/group-coordinator.ts';
import type { TransactionCoordinator } from '../../modules/transactions/transaction-coordinator.ts';
import { type AnyHandler, defineHandler, type RequestContext } from '../network/dispatch.ts';
import { TRANSACTIONS_NEED_LEVEL } from '../partition/transaction.ts';
import { GROUP, TRANSACTIONAL_ID } from '../security/rights.ts';

const KEY_TYPE_GROUP = 0;
const KEY_TYPE_TRANSACTION = 1;

interface Coordinators {
  readonly groups: GroupCoordinator;
  readonly transactions: TransactionCoordinator;
}

interface Located {
  readonly key: string;
  readonly errorCode: ErrorCode;
  readonly errorMessage: string | null;
  readonly nodeId: number;
  readonly host: string;
  readonly port: number;
}

export function findCoordinatorHandler(groups: GroupCoordinator, transactions: TransactionCoordinator): AnyHandler {
  return defineHandler({
    api: findCoordinatorApi,
    access: [GROUP.describe, TRANSACTIONAL_ID.describe],
    async handle(request, context) {
      const locateHere = (key: string, keyType: number) => locate({ groups, transactions }, context, key, keyType);
      if (context.apiVersion >= 4) {
        const { keyType, coordinatorKeys } = request;
        return { coordinators: await Promise.all(coordinatorKeys.map((key) => locateHere(key, keyType))) };
      }
      const { key: _, ...located } = await locateHere(request.key, request.keyType);
      return located;
    },
  });
}

async function locate(
  { groups, transactions }: Coordinators,
  context: RequestContext,
  key: string,
  keyType: number,
): Promise<Located> {
  const failed = (errorCode: ErrorCode, errorMessage: string): Located => ({
    key,
    errorCode,
    errorMessage,
    nodeId: -1,
    host: '',
    port: -1,
  });
  const right = keyType === KEY_TYPE_TRANSACTION ? TRANSACTIONAL_ID.describe : GROUP.describe;
  if (!context.isAllowed(right, key)) return failed(right.errorCode, 'Authorization failed.');
  if (keyType !== KEY_TYPE_GROUP && keyType !== KEY_TYPE_TRANSACTION) {
    return failed(ErrorCode.UNSUPPORTED_VERSION, 'Only consumer groups and transactional ids have a coordinator');
  }
  if (keyType === KEY_TYPE_TRANSACTION && !transactions.isEnabled) {
    return failed(ErrorCode.COORDINATOR_NOT_AVAILABLE, TRANSACTIONS_NEED_LEVEL);
  }
  const coordinator = keyType === KEY_TYPE_GROUP ? groups : transactions;
  const broker = await coordinator.locate(key, context.listener);
  if (typeof broker === 'number') return failed(broker, 'The coordinator is being elected');
  return {
    key,
    errorCode: ErrorCode.NONE,
    errorMessage: null,
    nodeId: broker.brokerId,
    host: broker.host,
    port: broker.port,
  };
}
