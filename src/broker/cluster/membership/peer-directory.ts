/**
 * Tracks this broker's peers: registered brokers, initial voters, and brokers that introduced themselves. Registering
 * needs a link, so a new or relocated broker first announces its address in a Hello.
 *
 * A peer's registered, announced, configured and original addresses are all tried, because metadata has only stale ones
 * after all brokers moved at once. The link's handshake verifies the peer's identity.
 */

import { INTRODUCTION_INTERVAL_MS } from '../../../raft/identity/formation.ts';
import { StoreRefusedError } from '../../../raft/identity/store-claim.ts';
import { type HostPort, isSamePlace, type PeerAddress } from '../../../raft/transport.ts';
import { BackgroundTask } from '../../../std/background-task.ts';
import type { BrokerId } from '../../../std/brands.ts';
import type { Timers } from '../../../std/environment.ts';
import type { MetadataState } from '../metadata/metadata-state.ts';

/** The limit on brokers that introduced themselves but are not registered. */
const INTRODUCED_MAX = 64;

export interface Introduction {
  readonly brokerId: BrokerId;
  readonly storeId: string;
  readonly cluster: { readonly clusterId: string } | undefined;
  readonly address?: HostPort;
}

export interface PeerDirectoryOptions {
  readonly brokerId: BrokerId;
  readonly initialVoters: readonly PeerAddress[];
  /** controller.quorum.voters, as configured now. */
  readonly configuredVoters: readonly PeerAddress[];
  image(): MetadataState;
  setPeers(addresses: readonly PeerAddress[]): void;
}

export class PeerDirectory {
  readonly #options: PeerDirectoryOptions;
  readonly #introduced = new Map<BrokerId, PeerAddress>();
  #brokers: MetadataState['brokers'] | undefined;

  constructor(options: PeerDirectoryOptions) {
    this.#options = options;
  }

  /** Called at the start and whenever the image changed. */
  update(): void {
    const { brokers } = this.#options.image();
    if (brokers === this.#brokers) return;
    this.#brokers = brokers;
    for (const { brokerId, raftHost, raftPort } of brokers.values()) {
      const introduced = this.#introduced.get(brokerId);
      if (introduced?.host === raftHost && introduced.port === raftPort) this.#introduced.delete(brokerId);
    }
    this.#setPeers();
  }

  /** Records an announced address. The link's handshake decides whether the broker is accepted. */
  introduce({ brokerId, storeId, cluster, address }: Introduction): void {
    const { brokerId: own, image } = this.#options;
    const { clusterId, retiredStores } = image();
    if (address === undefined || cluster?.clusterId !== clusterId || brokerId === own) return;
    if (retiredStores.has(storeId)) return;
    const isExpected = this.#ids().has(brokerId);
    if (isExpected && this.#placesOf(brokerId).some((place) => isSamePlace(place, address))) return;
    if (!isExpected && this.#strangers() >= INTRODUCED_MAX) return;
    this.#introduced.set(brokerId, { brokerId, host: address.host, port: address.port });
    this.#setPeers();
  }

  /** All candidate addresses of all peers. */
  *places(): Generator<PeerAddress> {
    for (const brokerId of this.#ids()) {
      for (const { host, port } of this.#placesOf(brokerId)) yield { brokerId, host, port };
    }
  }

  #strangers(): number {
    const { brokers } = this.#options.image();
    let count = 0;
    for (const id of this.#introduced.keys()) if (!brokers.has(id)) count++;
    return count;
  }

  #ids(): Set<BrokerId> {
    const { brokerId: own, initialVoters, image } = this.#options;
    const ids = new Set(this.#introduced.keys());
    for (const { brokerId } of initialVoters) ids.add(brokerId);
    for (const brokerId of image().brokers.keys()) ids.add(brokerId);
    ids.delete(own);
    return ids;
  }

  /** The most likely first. */
  #placesOf(brokerId: BrokerId): HostPort[] {
    const { initialVoters, configuredVoters, image } = this.#options;
    const registered = image().brokers.get(brokerId);
    const candidates = [
      registered && { host: registered.raftHost, port: registered.raftPort },
      this.#introduced.get(brokerId),
      configuredVoters.find((voter) => voter.brokerId === brokerId),
      initialVoters.find((voter) => voter.brokerId === brokerId),
    ];
    const places: HostPort[] = [];
    for (const place of candidates) {
      if (place !== undefined && !places.some((other) => isSamePlace(other, place))) places.push(place);
    }
    return places;
  }

  #setPeers(): void {
    const peers: PeerAddress[] = [];
    for (const brokerId of this.#ids()) {
      const [first, ...others] = this.#placesOf(brokerId);
      if (first !== undefined) peers.push({ brokerId, host: first.host, port: first.port, others });
    }
    this.#options.setPeers(peers);
  }
}

/** Repeats this broker's introduction while `places` returns addresses. */
export function introductionTask<Place>(options: {
  /** The addresses of peers that may not know this broker. Called before each run. */
  places(): Iterable<Place>;
  readonly timers: Timers;
  /** Rejects if the address is unreachable, or with a {@link StoreRefusedError}. */
  introduce(place: Place): Promise<unknown>;
  fail(error: unknown): void;
}): BackgroundTask {
  const { places, timers, introduce, fail } = options;
  return new BackgroundTask({
    timers,
    intervalMs: INTRODUCTION_INTERVAL_MS,
    fail,
    // Unreachable peers are retried in the next run.
    run: () => introduceToAll(places(), introduce),
  });
}

/** Rejects only with a {@link StoreRefusedError}. */
export async function introduceToAll<Place>(
  places: Iterable<Place>,
  introduce: (place: Place) => Promise<unknown>,
): Promise<void> {
  for (const outcome of await Promise.allSettled([...places].map((place) => introduce(place)))) {
    if (outcome.status === 'rejected' && outcome.reason instanceof StoreRefusedError) throw outcome.reason;
  }
}
