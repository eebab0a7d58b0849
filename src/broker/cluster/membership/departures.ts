/**
 * A stopping broker tells its peers before it closes its clients' connections, so that they stop listing it. It also
 * tells them before it hands over its leaderships, so that they give it none back.
 *
 * Those clients ask for Metadata at once, while the broker still finishes its writes and counts as live. If librdkafka
 * finds it listed, it keeps reconnecting with a growing backoff, and reads up to 10 s late after the broker's return.
 */
import type { RaftGroups } from '../../../raft/raft-group.ts';
import type { BrokerId } from '../../../std/brands.ts';
import type { Clock, Timers } from '../../../std/environment.ts';
import { definePeerService, emptyJson, json } from '../../calls/peer-service.ts';

export const DEPART = definePeerService({
  name: 'peer.depart',
  request: json<{ readonly brokerId: BrokerId }>(),
  response: emptyJson,
});

export const RESIGN: typeof DEPART = definePeerService({
  name: 'peer.resign',
  request: json<{ readonly brokerId: BrokerId }>(),
  response: emptyJson,
});

/** The longest that a silent peer delays a stop. */
const ANNOUNCE_TIMEOUT_MS = 250;

export interface Announcement {
  readonly service: typeof DEPART;
  /** A replacement on another data directory counts as no start, so an announcement must also expire. */
  readonly durationMs: number;
}

export const DEPARTURE: Announcement = { service: DEPART, durationMs: 5_000 };
export const RESIGNATION: Announcement = { service: RESIGN, durationMs: 60_000 };

export interface DeparturesOptions {
  readonly brokerId: BrokerId;
  readonly raft: Pick<RaftGroups, 'serve' | 'request' | 'startsOf' | 'onBrokerLivenessChanged'>;
  readonly clock: Clock;
  readonly timers: Pick<Timers, 'after'>;
}

export class Departures {
  readonly #options: DeparturesOptions;
  readonly #service: typeof DEPART;
  readonly #durationMs: number;
  readonly #heardAtMs = new Map<BrokerId, number>();

  constructor(options: DeparturesOptions, { service, durationMs }: Announcement) {
    this.#options = options;
    this.#service = service;
    this.#durationMs = durationMs;
    const { raft, clock } = options;
    service.serve(raft, ({ brokerId }) => {
      this.#heardAtMs.set(brokerId, clock.monotonicMs());
      return {};
    });
    raft.onBrokerLivenessChanged((broker) => this.#heardAtMs.delete(broker));
  }

  /** A peer that misses this lists this broker until its link is gone. */
  async announce(peers: readonly BrokerId[]): Promise<void> {
    const { raft, brokerId, timers } = this.#options;
    const calls = peers.map((peer) => this.#service.call(raft, peer, { brokerId }, ANNOUNCE_TIMEOUT_MS));
    await new Promise<void>((resolve) => {
      // A Raft driver that has failed settles no call.
      const timer = timers.after(ANNOUNCE_TIMEOUT_MS, resolve);
      void Promise.allSettled(calls).then(() => {
        timer.cancel();
        resolve();
      });
    });
  }

  has(broker: BrokerId): boolean {
    const heardAtMs = this.#heardAtMs.get(broker);
    if (heardAtMs === undefined) return false;
    const ageMs = this.#options.clock.monotonicMs() - heardAtMs;
    // A quick restart can leave the broker live throughout.
    return ageMs < this.#durationMs && this.#options.raft.startsOf(broker, ageMs) === 0;
  }
}
