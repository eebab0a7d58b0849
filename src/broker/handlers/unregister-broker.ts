/**
 * UnregisterBroker (64). Unlike in Kafka, it is rejected while the broker is online, is a metadata voter or holds
 * replicas, because a Raft group would permanently lose a vote.
 */
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { unregisterBrokerApi } from '../../kafka-protocol/messages/unregister-broker.ts';
import { brokerId as toBrokerId } from '../../std/brands.ts';
import { type AnyHandler, defineHandler } from '../network/dispatch.ts';
import { CLUSTER } from '../security/rights.ts';
import type { HandlerServices } from './handler-services.ts';

/** The request has no timeout field. */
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
