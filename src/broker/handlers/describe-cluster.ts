/**
 * DescribeCluster (60). Lists the same brokers as Metadata. v2 can add those that are registered but offline, which
 * Kafka calls fenced. There are no controller endpoints (type 2) for clients.
 */
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { describeClusterApi } from '../../kafka-protocol/messages/describe-cluster.ts';
import { type AnyHandler, defineHandler } from '../network/dispatch.ts';
import { CLUSTER } from '../security/rights.ts';
import { operationsOnCluster } from './authorized-operations.ts';
import type { HandlerServices } from './handler-services.ts';
import { listedBrokers } from './listed-brokers.ts';

const ENDPOINT_BROKERS = 1;
const NO_ADDRESS = { host: '', port: -1 };

export function describeClusterHandler(services: HandlerServices): AnyHandler {
  const { cluster } = services;
  return defineHandler({
    api: describeClusterApi,
    access: [CLUSTER.describe],
    handle({ endpointType, includeClusterAuthorizedOperations, includeFencedBrokers }, context) {
      const { listener, rights } = context;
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
      const listed = listedBrokers(services, context);
      if (listed === undefined) return undefined;
      const { brokers, controllerId } = listed;
      const online = brokers.filter(({ brokerId }) => cluster.routes.isReachable(brokerId));
      return {
        throttleTimeMs: 0,
        errorCode: ErrorCode.NONE,
        clusterId,
        controllerId,
        brokers: includeFencedBrokers ? [...online, ...fencedBrokers(services, listener)] : brokers,
        ...(includeClusterAuthorizedOperations ? { clusterAuthorizedOperations: operationsOnCluster(rights) } : {}),
      };
    },
  });
}

/** A registration has the address of the first listener only, and clients of another one must not be given that. */
function fencedBrokers({ cluster, config }: HandlerServices, listener: string) {
  const isRegistered = listener === config.advertised[0]!.name;
  return [...cluster.image.brokers.values()]
    .filter(({ brokerId }) => !cluster.routes.isReachable(brokerId))
    .map(({ brokerId, host, port, rack }) => ({
      brokerId,
      ...(isRegistered ? { host, port } : NO_ADDRESS),
      rack,
      isFenced: true,
    }));
}
