import { ApiKey } from '../../kafka-protocol/api-keys.ts';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { GROUP_KEY_TYPE } from '../coordinator/coordinator.ts';
import type { AnyHandler, RequestContext } from '../network/dispatch.ts';
import { isKafkajs } from './kafkajs-fingerprint.ts';

/**
 * Wraps FindCoordinator. A kafkajs consumer that runs out of retries on COORDINATOR_NOT_AVAILABLE never restarts. So
 * it gets a broker id that it does not know: it retries that just as often, as its admin does, and then restarts.
 * A client that only resembles kafkajs uses the address, and gets NOT_COORDINATOR there.
 */
export function withPendingCoordinator(ordinary: AnyHandler, cluster: Cluster): AnyHandler {
  const handle = async (request: unknown, context: RequestContext): Promise<unknown> => {
    const response = (await ordinary.handle(request, context)) as { readonly errorCode?: number };
    const own = cluster.addressOf(cluster.brokerId, context.listener);
    const isPending =
      response.errorCode === ErrorCode.COORDINATOR_NOT_AVAILABLE &&
      (request as { readonly keyType: number }).keyType === GROUP_KEY_TYPE;
    if (!isPending || own === undefined || !isKafkajs(ApiKey.FindCoordinator, context)) return response;
    return { errorCode: ErrorCode.NONE, errorMessage: null, nodeId: -1, host: own.host, port: own.port };
  };
  return { ...ordinary, handle };
}
