/** DescribeCluster (60). Lists live brokers only. There are no controller endpoints (type 2) for clients. */
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { describeClusterApi } from '../../kafka-protocol/messages/describe-cluster.ts';
import { type AnyHandler, defineHandler } from '../network/dispatch.ts';
import { CLUSTER } from '../security/rights.ts';
import { operationsOnCluster } from './authorized-operations.ts';
import type { HandlerServices } from './handler-services.ts';
import { listedBrokers, whenRegistered } from './listed-brokers.ts';

const ENDPOINT_BROKERS = 1;

export function describeClusterHandler(services: HandlerServices): AnyHandler {
  const { cluster } = services;
  return defineHandler({
    api: describeClusterApi,
    access: [CLUSTER.describe],
    handle({ endpointType, includeClusterAuthorizedOperations }, { listener, rights }) {
      const { clusterId } = cluster.image;
      if (endpointType !== ENDPOINT_BROKERS) {
        return {
          throttleTimeMs: 0,
          errorCode: ErrorCode.UNSUPPORTED_ENDPOINT_TYPE,
          errorMessage: 'Only brokers (endpoint type 1) can be described',
          endpointType,
          clusterId,
          brokers: [],
        };
      }
      return whenRegistered(services, () => ({
        throttleTimeMs: 0,
        errorCode: ErrorCode.NONE,
        clusterId,
        ...listedBrokers(cluster, listener),
        ...(includeClusterAuthorizedOperations ? { clusterAuthorizedOperations: operationsOnCluster(rights) } : {}),
      }));
    },
  });
}
