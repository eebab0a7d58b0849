/**
 * Brokers that have just gone offline, which stay in the Metadata responses to @platformatic/kafka. It looks for a new
 * coordinator only after a request to the old one has failed, and sends none to a broker that is not listed.
 *
 * Other clients are not told of these brokers, because they might wait for one that is frozen.
 */
import type { BrokerId } from '../../std/brands.ts';
import { mayBePlatformatic, type Sender } from '../network/known-clients.ts';
import type { HandlerServices } from './handler-services.ts';

/** Kafka's `broker.session.timeout.ms`, which is longer than a consumer's heartbeat interval. */
const LINGER_MS = 9_000;

/** `sender` is that of a Metadata request. A broker that is stopping may still be live. */
export function lingeringBrokers({ cluster, raft, clock }: HandlerServices, sender: Sender): BrokerId[] {
  if (!mayBePlatformatic(sender)) return [];
  const sinceMs = clock.monotonicMs() - LINGER_MS;
  return [...raft.livenessChangedAtMs]
    .filter(([broker, atMs]) => !cluster.routes.isReachable(broker) && (atMs > sinceMs || raft.isBrokerLive(broker)))
    .map(([broker]) => broker);
}
