/** Classifies brokers for replica placement. A broker is leaving if it is drained, lost, or offline for too long. */
import type { RaftGroups } from '../../../raft/raft-group.ts';
import type { BrokerId } from '../../../std/brands.ts';
import type { Clock } from '../../../std/environment.ts';
import type { MetadataImage } from '../metadata/metadata-image.ts';
import type { BrokerStanding } from './next-moves.ts';

export interface BrokerStandingsOptions {
  readonly brokerId: BrokerId;
  readonly raft: Pick<RaftGroups, 'isBrokerLive' | 'livenessChangedAtMs'>;
  readonly image: () => Pick<MetadataImage, 'brokers' | 'drained' | 'retiredStores'>;
  readonly clock: Clock;
  /** auto.replace.after.ms */
  readonly replaceAfterMs: number;
  isDiskFull(broker: BrokerId): boolean;
}

export class BrokerStandings {
  readonly #options: BrokerStandingsOptions;
  /** A broker that this one has never seen gets its full time to appear, however long there was no controller. */
  readonly #firstAskedMs = new Map<BrokerId, number>();

  constructor(options: BrokerStandingsOptions) {
    this.#options = options;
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
  unchangedMs(broker: BrokerId): number {
    const nowMs = this.#options.clock.monotonicMs();
    if (!this.#firstAskedMs.has(broker)) this.#firstAskedMs.set(broker, nowMs);
    return nowMs - (this.#options.raft.livenessChangedAtMs.get(broker) ?? this.#firstAskedMs.get(broker)!);
  }

  #stateOf(broker: BrokerId): BrokerStanding['state'] {
    const { image, replaceAfterMs, isDiskFull } = this.#options;
    const { brokers, drained, retiredStores } = image();
    if (drained.has(broker) || retiredStores.has(brokers.get(broker)?.storeId ?? '')) return 'leaving';
    if (this.#isLive(broker)) return isDiskFull(broker) ? 'busy' : 'active';
    return this.unchangedMs(broker) < replaceAfterMs ? 'busy' : 'leaving';
  }
}
