/**
 * While a link is full, all brokers measure their links at the same time and exchange the rates. Each then judges its
 * own network, and tells the Raft driver which peers could do better.
 */
import type { RaftDriver } from '../../raft/driver/raft-driver.ts';
import { BackgroundTask } from '../../std/background-task.ts';
import type { BrokerId } from '../../std/brands.ts';
import type { Clock, Timers } from '../../std/environment.ts';
import { definePeerService, emptyJson, json } from '../calls/peer-service.ts';
import { findSlowNetwork, type NetworkReport, type SlowNetwork } from './compare-networks.ts';

export const MEASURE_NETWORK = definePeerService({
  name: 'network.measure',
  request: emptyJson,
  response: json<{ readonly report?: NetworkReport | undefined }>(),
});

const CHECK_MS = 500;
const TIMEOUT_MS = 5_000;
/** A peer's request within this time after the start of a round belongs to that round. */
const ROUND_MS = 4_000;
/** The time between two rounds doubles while their reason lasts, because the padding is traffic too. */
const INTERVAL_MS_MIN = 5_000;
const INTERVAL_MS_MAX = 60_000;
/** By then other brokers have taken over, and their metadata says so. */
const HAND_OVER_MS = 2_000;
/** kafkajs can split a send between two gateways while it connects, and would not retry the part that fails here. */
const CONNECTING_MS = 2_000;

export interface NetworkComparisonOptions {
  readonly raft: Pick<
    RaftDriver,
    'brokerId' | 'links' | 'linkedBrokers' | 'fasterNetworks' | 'degradedBy' | 'isBrokerDegraded' | 'request' | 'serve'
  >;
  /** Totals of the client listeners. */
  clientBytes(): { readonly received: number; readonly sent: number };
  dropQueuedRequests(openedBeforeMs: number): void;
  readonly clock: Clock;
  readonly timers: Timers;
  fail(error: unknown): void;
}

export class NetworkComparison {
  readonly task: BackgroundTask;
  readonly #options: NetworkComparisonOptions;
  #startedMs = Number.NEGATIVE_INFINITY;
  #intervalMs = INTERVAL_MS_MIN;
  #report: Promise<NetworkReport | undefined> = Promise.resolve(undefined);
  #slow: SlowNetwork | undefined;

  constructor(options: NetworkComparisonOptions) {
    this.#options = options;
    const { raft, timers, fail } = options;
    this.task = new BackgroundTask({ timers, intervalMs: CHECK_MS, run: async () => this.#check(), fail });
    MEASURE_NETWORK.serve(raft, async () => {
      this.#startRound(ROUND_MS);
      return { report: await this.#report };
    });
  }

  /** Undefined unless this broker's network is much slower than those of its peers. */
  get slow(): SlowNetwork | undefined {
    return this.#slow;
  }

  /** Without those to degraded brokers, which have their own finding. */
  get fullLinks(): readonly BrokerId[] {
    const { raft } = this.#options;
    return raft.links.fullLinks.filter((peer) => !raft.isBrokerDegraded(peer));
  }

  #check(): void {
    const { fullLinks } = this.#options.raft.links;
    if (this.#slow === undefined && fullLinks.length === 0) this.#intervalMs = INTERVAL_MS_MIN;
    else if (this.#startRound(this.#intervalMs)) this.#intervalMs = Math.min(2 * this.#intervalMs, INTERVAL_MS_MAX);
  }

  /** Does nothing and returns false if the last one started less than `intervalMs` ago. */
  #startRound(intervalMs: number): boolean {
    const { raft, clock, fail } = this.#options;
    if (clock.monotonicMs() - this.#startedMs < intervalMs) return false;
    this.#startedMs = clock.monotonicMs();
    const peers = raft.linkedBrokers();
    this.#report = peers.length < 2 ? Promise.resolve(undefined) : this.#measure();
    this.#compare(peers).catch(fail);
    return true;
  }

  async #measure(): Promise<NetworkReport | undefined> {
    const { raft, clientBytes, clock } = this.#options;
    const before = clientBytes();
    const startMs = clock.monotonicMs();
    const links = await raft.links.measure();
    if (links === undefined) return undefined;
    const perSecond = (bytes: number): number => Math.round((1000 * bytes) / (clock.monotonicMs() - startMs));
    return {
      broker: raft.brokerId,
      links,
      clientBytesInPerSecond: perSecond(clientBytes().received - before.received),
      clientBytesOutPerSecond: perSecond(clientBytes().sent - before.sent),
    };
  }

  async #compare(peers: readonly BrokerId[]): Promise<void> {
    const [own, ...reports] = await Promise.all([this.#report, ...peers.map((peer) => this.#ask(peer))]);
    const others = reports.filter((report) => report !== undefined);
    // A slow network can lose a response, which must not pass for its recovery.
    if (own === undefined || others.length < 2) return;
    const before = this.#slow;
    this.#slow = findSlowNetwork(own, others, before);
    this.#options.raft.fasterNetworks = this.#slow?.faster ?? [];
    if (before === undefined && this.#slow !== undefined) this.#releaseProducers();
  }

  /** Producers may have queued many seconds of writes, which would all have to cross the slow network. */
  #releaseProducers(): void {
    const { raft, clock, timers, dropQueuedRequests } = this.#options;
    const openedBeforeMs = clock.monotonicMs() - CONNECTING_MS;
    timers.after(HAND_OVER_MS, () => {
      if (raft.degradedBy !== undefined) dropQueuedRequests(openedBeforeMs);
    });
  }

  #ask(peer: BrokerId): Promise<NetworkReport | undefined> {
    return MEASURE_NETWORK.call(this.#options.raft, peer, {}, TIMEOUT_MS).then(
      ({ report }) => report,
      () => undefined,
    );
  }
}
