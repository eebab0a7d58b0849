/**
 * Clients look for leaders and coordinators on a connection that they already have. An isolated broker knows
 * none, so they would keep asking it while the majority works. Closing the connection sends them to another broker.
 * If the other brokers are down, the connection stays: kafka-python ends when it can connect to none that it tries.
 */
import type { RequestContext } from '../network/dispatch.ts';
import { isKafkajs, isOwnTool } from '../network/known-clients.ts';
import type { HandlerServices } from './handler-services.ts';

/** The first responses tell the client of the other brokers. */
const PATIENCE_MS = 2_000;

export type DeadEndServices = Pick<HandlerServices, 'cluster' | 'clock'>;

/**
 * Returns true if it has closed the connection. `isUnsure` tells whether the response has an error or a presumed leader.
 * kafkajs leaves through its gateway, and operators must be able to inspect a broker in the minority.
 */
export function closeDeadEnd(
  { cluster, clock }: DeadEndServices,
  apiKey: number,
  context: RequestContext,
  isUnsure: () => boolean,
): boolean {
  const { direct } = context;
  if (direct === undefined || isKafkajs(apiKey, context) || isOwnTool(context.clientId)) return false;
  if (!cluster.mayBeIsolated) {
    direct.deadEndSinceMs = undefined;
    return false;
  }
  if (!isUnsure()) return false;
  direct.deadEndSinceMs ??= clock.monotonicMs();
  if (clock.monotonicMs() - direct.deadEndSinceMs < PATIENCE_MS) return false;
  context.closeConnection('This broker reaches no majority, so the client should ask another one');
  return true;
}
