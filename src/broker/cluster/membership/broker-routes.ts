/**
 * Reaches a broker whose link is cut by a detour through a third one. Both ends of a cut keep their quorums and their
 * leaderships, so each must still name the other to clients and exchange transaction markers with it.
 *
 * The far broker itself responds to every probe, so a dead one is never taken for alive on hearsay. Raft's messages and
 * records take no detours.
 */
import type { LeaderAnnouncement, RaftGroups } from '../../../raft/raft-group.ts';
import type { NamedAddress } from '../../../raft/transport.ts';
import type { BrokerId, GroupId } from '../../../std/brands.ts';
import type { Clock, TimerHandle, Timers } from '../../../std/environment.ts';
import { binary, compactString, type Layout, remainingBytes, struct, uvarint } from '../../calls/binary.ts';
import { definePeerService, emptyJson, json } from '../../calls/peer-service.ts';
import type { Routes } from '../cluster.ts';
import type { MetadataStateMachine } from '../metadata/metadata-state-machine.ts';
import { DEPARTURE, Departures, RESIGNATION } from './departures.ts';

/** Passes a request on, and returns the far broker's response. */
export const RELAY = definePeerService({
  name: 'peer.relay',
  request: binary(
    struct({ to: uvarint as Layout<BrokerId>, service: compactString, timeoutMs: uvarint, payload: remainingBytes }),
  ),
  response: binary(remainingBytes),
});
export const DESCRIBE = definePeerService({ name: 'peer.describe', request: emptyJson, response: json<Description>() });

const PROBE_TIMEOUT_MS = 1_000;
const PROBE_INTERVAL_MS = 250;
const PROBE_INTERVAL_MAX_MS = 1_000;
/** A starting broker connects to its peers one by one, so a detour proves a cut only after this many probes. */
const PROBES_FOR_CUT = 4;

interface Description {
  readonly addresses: readonly NamedAddress[] | undefined;
  readonly leaderships: readonly LeaderAnnouncement[];
}

interface Detour {
  readonly via: BrokerId;
  readonly probes: number;
  readonly leaderships: ReadonlyMap<GroupId, LeaderAnnouncement>;
}

/** The probes for one broker without a link. */
interface Search {
  failures: number;
  timer?: TimerHandle;
}

export interface BrokerRoutesOptions {
  readonly brokerId: BrokerId;
  readonly raft: RaftGroups;
  readonly stateMachine: Pick<MetadataStateMachine, 'image' | 'onImageChanged'>;
  readonly clock: Clock;
  readonly timers: Timers;
}

export class BrokerRoutes implements Routes {
  /** Called several times a second while a link is cut. */
  onCut: () => void = () => undefined;
  readonly #options: BrokerRoutesOptions;
  readonly #departures: Departures;
  readonly #resignations: Departures;
  readonly #searches = new Map<BrokerId, Search>();
  readonly #detours = new Map<BrokerId, Detour>();
  /** Addresses that are newer than the broker's last handshake. They outlast the detour. */
  readonly #addresses = new Map<BrokerId, Description['addresses']>();
  readonly #listeners: ((groups: readonly GroupId[]) => void)[] = [];
  #isRunning = false;

  constructor(options: BrokerRoutesOptions) {
    this.#options = options;
    this.#departures = new Departures(options, DEPARTURE);
    this.#resignations = new Departures(options, RESIGNATION);
    const { raft, stateMachine } = options;
    DESCRIBE.serve(raft, () => this.#describe());
    RELAY.serve(raft, ({ to, service, payload, timeoutMs }) => {
      if (!this.#hasLink(to)) throw new Error(`The link to broker ${to} is down`);
      return raft.request(to, service, payload, timeoutMs);
    });
    raft.onBrokerLivenessChanged(() => this.#review());
    // A broken link hides a peer's leaderships before that peer counts as offline.
    raft.onLeadersChanged(() => this.#review());
    stateMachine.onImageChanged(() => this.#review());
  }

  start(): void {
    this.#isRunning = true;
    this.#review();
  }

  stop(): void {
    this.#isRunning = false;
    this.#review();
  }

  /** Resolves when the linked peers no longer hand leaderships to this broker. */
  resign(): Promise<void> {
    return this.#resignations.announce(this.#peers().filter((id) => this.#hasLink(id)));
  }

  isStopping(broker: BrokerId): boolean {
    return this.#resignations.has(broker) || this.#departures.has(broker);
  }

  /** Resolves when the linked peers no longer name this broker to clients. */
  depart(): Promise<void> {
    return this.#departures.announce(this.#peers().filter((id) => this.#hasLink(id)));
  }

  isReachable(broker: BrokerId): boolean {
    if (this.#departures.has(broker)) return false;
    return broker === this.#options.brokerId || this.#options.raft.isBrokerLive(broker) || this.#detours.has(broker);
  }

  leaderOf(groupId: GroupId): LeaderAnnouncement | undefined {
    let best = this.#options.raft.leaderOf(groupId);
    for (const { leaderships } of this.#detours.values()) {
      const announced = leaderships.get(groupId);
      if (announced !== undefined && announced.term > (best?.term ?? -1)) best = announced;
    }
    return best;
  }

  onLeadersChanged(listener: (groups: readonly GroupId[]) => void): void {
    this.#options.raft.onLeadersChanged(listener);
    this.#listeners.push(listener);
  }

  clientAddressesOf(broker: BrokerId): readonly NamedAddress[] | undefined {
    return this.#addresses.get(broker) ?? this.#options.raft.clientAddressesOf(broker);
  }

  request(to: BrokerId, service: string, payload: Uint8Array, timeoutMs: number): Promise<Uint8Array> {
    const detour = this.#detours.get(to);
    const route = detour === undefined ? this.#options.raft : this.#routeVia(detour.via);
    return route.request(to, service, payload, timeoutMs);
  }

  #hasLink(broker: BrokerId): boolean {
    const { raft } = this.#options;
    return raft.isBrokerLive(broker) && raft.featureLevelOf(broker) !== undefined;
  }

  #peers(): BrokerId[] {
    return [...this.#options.stateMachine.image.brokers.keys()].filter((id) => id !== this.#options.brokerId);
  }

  #review(): void {
    const missing = this.#isRunning ? this.#peers().filter((id) => !this.#hasLink(id)) : [];
    for (const [broker, { timer }] of this.#searches) {
      if (missing.includes(broker)) continue;
      timer?.cancel();
      this.#searches.delete(broker);
      this.#addresses.delete(broker);
      this.#setDetour(broker, undefined);
    }
    for (const broker of missing.filter((id) => !this.#searches.has(id))) {
      const search: Search = { failures: 0 };
      this.#searches.set(broker, search);
      void this.#probe(broker, search);
    }
  }

  /** Keeps a detour that works, and otherwise tries the linked peers in turn. */
  async #probe(broker: BrokerId, search: Search): Promise<void> {
    const linked = this.#peers().filter((id) => this.#hasLink(id));
    const before = this.#detours.get(broker);
    const via = before?.via ?? linked[search.failures % linked.length];
    const description = await this.#describeVia(via, broker);
    // A link that returns in time changes neither liveness nor leaders.
    this.#review();
    if (this.#searches.get(broker) !== search) return;
    search.failures = description === undefined ? search.failures + 1 : 0;
    const pauseMs = search.failures > linked.length ? PROBE_INTERVAL_MAX_MS : PROBE_INTERVAL_MS;
    search.timer = this.#options.timers.after(pauseMs, () => void this.#probe(broker, search));
    if (via === undefined || description === undefined) return this.#setDetour(broker, undefined);
    const probes = (before?.probes ?? 0) + 1;
    const leaderships = new Map(description.leaderships.map((each) => [each.groupId, each]));
    this.#addresses.set(broker, description.addresses);
    this.#setDetour(broker, { via, probes, leaderships });
    if (probes >= PROBES_FOR_CUT) this.onCut();
  }

  #setDetour(broker: BrokerId, detour: Detour | undefined): void {
    const before = this.#detours.get(broker)?.leaderships;
    const after = detour?.leaderships;
    if (detour === undefined) this.#detours.delete(broker);
    else this.#detours.set(broker, detour);
    const changed = [...new Set([...(before?.keys() ?? []), ...(after?.keys() ?? [])])].filter(
      (id) => before?.get(id)?.term !== after?.get(id)?.term || before?.get(id)?.ready !== after?.get(id)?.ready,
    );
    if (changed.length > 0) for (const listener of this.#listeners) listener(changed);
  }

  /** Undefined if either broker does not respond, or runs a release without detours. */
  async #describeVia(via: BrokerId | undefined, broker: BrokerId): Promise<Description | undefined> {
    if (via === undefined) return undefined;
    return DESCRIBE.call(this.#routeVia(via), broker, {}, PROBE_TIMEOUT_MS).catch(() => undefined);
  }

  #describe(): Description {
    const { raft, brokerId: own } = this.#options;
    const announced = [...raft.all()].flatMap(({ groupId }) => raft.leaderOf(groupId) ?? []);
    return { addresses: raft.clientAddressesOf(own), leaderships: announced.filter(({ leader }) => leader === own) };
  }

  #routeVia(via: BrokerId): Pick<RaftGroups, 'request'> {
    const { raft } = this.#options;
    return {
      request: (to, service, payload, timeoutMs) =>
        RELAY.call(raft, via, { to, service, timeoutMs: Math.max(0, Math.ceil(timeoutMs)), payload }, timeoutMs),
    };
  }
}
