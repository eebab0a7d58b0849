/**
 * Brokers that have just gone offline, which stay in the Metadata responses to @platformatic/kafka. It looks for a new
 * coordinator only after a request to the old one has failed, and sends none to a broker that is not listed.
 *
 * Other clients are not told of these brokers, because they might wait for one that is frozen.
 */
import type { RaftGroups } from '../../raft/raft-group.ts';
import type { BrokerId } from '../../std/brands.ts';
import type { Clock } from '../../std/environment.ts';
import type { RequestContext } from '../network/dispatch.ts';

/** Kafka's `broker.session.timeout.ms`, which is longer than a consumer's heartbeat interval. */
const LINGER_MS = 9_000;
const PLATFORMATIC = { softwareName: 'platformatic-kafka', metadataVersion: 12 };

type Sender = Pick<RequestContext, 'apiVersion' | 'connection'>;

export class LingeringBrokers {
  readonly #clock: Clock;
  readonly #lostMs = new Map<BrokerId, number>();

  constructor(raft: Pick<RaftGroups, 'onBrokerLivenessChanged'>, clock: Clock) {
    this.#clock = clock;
    raft.onBrokerLivenessChanged((broker, isLive) => {
      if (isLive) this.#lostMs.delete(broker);
      else this.#lostMs.set(broker, clock.monotonicMs());
    });
  }

  /** For the sender of a Metadata request. */
  listedTo(sender: Sender): BrokerId[] {
    if (!mayBePlatformatic(sender)) return [];
    const sinceMs = this.#clock.monotonicMs() - LINGER_MS;
    return [...this.#lostMs].filter(([, lostMs]) => lostMs > sinceMs).map(([broker]) => broker);
  }
}

/** It sends ApiVersions on its first connection only, whereas other current clients send it on each. */
function mayBePlatformatic({ apiVersion, connection }: Sender): boolean {
  if (connection.apiVersionsVersion === undefined) return apiVersion >= PLATFORMATIC.metadataVersion;
  return connection.softwareName === PLATFORMATIC.softwareName;
}
