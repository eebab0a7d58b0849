/**
 * Brokers that have just gone offline, which stay in the Metadata responses to @platformatic/kafka. It looks for a new
 * coordinator only after a request to the old one has failed, and sends none to a broker that is not listed.
 *
 * Other clients are not told of these brokers, because they might wait for one that is frozen.
 */
import type { BrokerId } from '../../std/brands.ts';
import type { RequestContext } from '../network/dispatch.ts';
import type { HandlerServices } from './handler-services.ts';

/** Kafka's `broker.session.timeout.ms`, which is longer than a consumer's heartbeat interval. */
const LINGER_MS = 9_000;
const PLATFORMATIC = { softwareName: 'platformatic-kafka', metadataVersion: 12 };

type Sender = Pick<RequestContext, 'apiVersion' | 'connection'>;

/** `sender` is that of a Metadata request. */
export function lingeringBrokers({ raft, clock }: HandlerServices, sender: Sender): BrokerId[] {
  if (!mayBePlatformatic(sender)) return [];
  const sinceMs = clock.monotonicMs() - LINGER_MS;
  return [...raft.livenessChangedAtMs]
    .filter(([broker, atMs]) => atMs > sinceMs && !raft.isBrokerLive(broker))
    .map(([broker]) => broker);
}

/** It sends ApiVersions on its first connection only, whereas other current clients send it on each. */
function mayBePlatformatic({ apiVersion, connection }: Sender): boolean {
  if (connection.apiVersionsVersion === undefined) return apiVersion >= PLATFORMATIC.metadataVersion;
  return connection.softwareName === PLATFORMATIC.softwareName;
}
