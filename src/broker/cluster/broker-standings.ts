/** Classifies brokers for replica placement. A broker is leaving if it is drained, lost, or offline for too long. */
import type { RaftGroups } from '../../raft/raft-group.ts';
import type { BrokerId } from '../../std/brands.ts';
import type { Clock } from '../../std/environment.ts';
import type { MetadataImage } from './metadata-image.ts';
import type { BrokerStanding } from './next-moves.ts';

export interface BrokerStandingsOptions {
  readonly brokerId: BrokerId;
  readonly raft: Pick<RaftGroups, 'isBrokerLive' | 'onBrokerLivenessChanged'>;
  readonly image: () => Pick<MetadataImage, 'brokers' | 'drained' | 'retiredStores'>;
  readonly clock: Clock;
  /** auto.replace.after.ms */
  readonly replaceAfterMs: number;
  isDiskFull(broker: BrokerId): boolean;
}

export class BrokerStandings {
  readonly #options: BrokerStandingsOptions;
  /** When this broker last saw each broker's liveness change. */
  readonly #sinceMs = new Map<BrokerId, number>();

  constructor(options: BrokerStandingsOptions) {
    this.#options = options;
    options.raft.onBrokerLivenessChanged((broker) => this.#sinceMs.set(broker, options.clock.monotonicMs()));
  }

  all(): readonly BrokerStanding[] {
    const { brokers } = this.#options.image();
    return Array.from(brokers.values(), ({ brokerId, rack, brokerHost }) => ({
      brokerId,
      rack,
      brokerHost,
      state: this.#stateOf(brokerId),
      isLive: this.#isLive(brokerId),
    }));
  }

  #isLive(broker: BrokerId): boolean {
    return broker === this.#options.brokerId || this.#options.raft.isBrokerLive(broker);
  }

  /** Time since the broker's liveness last changed. */
  settledMs(broker: BrokerId): number {
    const nowMs = this.#options.clock.monotonicMs();
    const sinceMs = this.#sinceMs.get(broker) ?? nowMs;
    this.#sinceMs.set(broker, sinceMs);
    return nowMs - sinceMs;
  }

  #stateOf(broker: BrokerId): BrokerStanding['state'] {
    const { image, replaceAfterMs, isDiskFull } = this.#options;
    const { brokers, drained, retiredStores } = image();
    if (drained.has(broker) || retiredStores.has(brokers.get(broker)?.storeId ?? '')) return 'leaving';
    if (this.#isLive(broker)) return isDiskFull(broker) ? 'busy' : 'active';
    return this.settledMs(broker) < replaceAfterMs ? 'busy' : 'leaving';
  }
}
