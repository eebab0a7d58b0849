/**
 * FindCoordinator (10). The first call creates `__consumer_offsets` or `__transaction_state`. Returns a broker that
 * Metadata lists, or COORDINATOR_NOT_AVAILABLE while the key's partition has no known or presumed leader. The empty
 * group id has a coordinator too, since it can store offsets.
 * Share groups get UNSUPPORTED_VERSION, so that clients do not retry.
 */
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { findCoordinatorApi } from '../../kafka-protocol/messages/find-coordinator.ts';
import type { Coordinator } from '../coordinator/coordinator.ts';
import { type AnyHandler, defineHandler, type RequestContext } from '../network/dispatch.ts';
import { getsPresumedLeaders } from '../network/known-clients.ts';
import { GROUP } from '../security/rights.ts';
import { closeDeadEnd, type DeadEndServices } from './dead-ends.ts';

interface Located {
  readonly key: string;
  readonly errorCode: ErrorCode;
  readonly errorMessage: string | null;
  readonly nodeId: number;
  readonly host: string;
  readonly port: number;
}

export function findCoordinatorHandler(services: DeadEndServices, coordinators: readonly Coordinator[]): AnyHandler {
  return defineHandler({
    api: findCoordinatorApi,
    access: [...new Set(coordinators.map(({ definition }) => definition.right))],
    async handle(request, context) {
      const isBatched = context.apiVersion >= 4;
      const keys = isBatched ? request.coordinatorKeys : [request.key];
      const coordinator = coordinators.find(({ definition }) => definition.keyType === request.keyType);
      const results = await Promise.all(keys.map((key) => locate(coordinator, context, key)));
      const isUnsure = (): boolean =>
        results.some(({ key, errorCode }) => errorCode !== ErrorCode.NONE || coordinator!.leaderOf(key) === undefined);
      if (closeDeadEnd(services, findCoordinatorApi.key, context, isUnsure)) return undefined;
      if (isBatched) return { coordinators: results };
      const { key: _, ...located } = results[0]!;
      return located;
    },
  });
}

async function locate(coordinator: Coordinator | undefined, context: RequestContext, key: string): Promise<Located> {
  const failed = (errorCode: ErrorCode, errorMessage: string): Located => ({
    key,
    errorCode,
    errorMessage,
    nodeId: -1,
    host: '',
    port: -1,
  });
  const right = coordinator?.definition.right ?? GROUP.describe;
  if (!context.isAllowed(right, key)) return failed(right.errorCode, 'Authorization failed.');
  if (coordinator === undefined) {
    return failed(ErrorCode.UNSUPPORTED_VERSION, 'Only consumer groups and transactional ids have a coordinator');
  }
  const broker = await coordinator.locate(key, context.listener, getsPresumedLeaders(findCoordinatorApi.key, context));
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
