/**
 * UnregisterBroker (64): takes a broker that is gone for good out of the cluster's metadata.
 *
 * Behaviour: refused with 42 and the reason while the broker lives, votes on metadata or holds replicas (Kafka does not look; here a partition would miss a vote for ever), with 102 if it is unknown.
 */
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { unregisterBrokerApi } from '../../kafka-protocol/messages/unregister-broker.ts';
import { brokerId as toBrokerId } from '../../std/brands.ts';
import { type AnyHandler, defineHandler } from '../network/dispatch.ts';
import { CLUSTER } from '../security/rights.ts';
import type { HandlerServices } from './handler-services.ts';

/** The request names none. */
const TIMEOUT_MS = 30_000;

export function unregisterBrokerHandler({ cluster, audit }: HandlerServices): AnyHandler {
  return defineHandler({
    api: unregisterBrokerApi,
    access: [CLUSTER.alter],
    async handle({ brokerId }, context) {
      if (!context.isAllowed(CLUSTER.alter)) {
        return { throttleTimeMs: 0, errorCode: CLUSTER.alter.errorCode, errorMessage: null };
      }
      const { asker } = context;
      const { errorCode, errorMessage } = await cluster.unregisterBroker(toBrokerId(brokerId), {
        timeoutMs: TIMEOUT_MS,
        asker,
      });
      if (errorCode === ErrorCode.NONE) audit.changed(context, 'brokers', { unregistered: brokerId });
      return { throttleTimeMs: 0, errorCode, errorMessage };
    },
  });
}
