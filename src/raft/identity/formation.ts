/**
 * Binds a store (data directory) to a cluster.
 *
 * A cluster forms once, when every listed voter reports an empty store, the same voter list and the same candidate
 * cluster id, which is derived from the stores that it has seen. Each voter then binds itself to that id. It announces
 * its candidate before binding and never changes it afterwards, so two voters never bind to different clusters. A voter
 * that crashed before binding finds its store among the others' initial voters. Any other broker joins. A voter with a
 * different store is `replaced`, and never acts as its old self. A bound store starts without its peers.
 *
 * A broker id belongs to one store. A new store can take over an id only after cluster members have found it at the old
 * store's address, or after an operator has declared the old store lost.
 */

import type { BrokerId } from '../../std/brands.ts';
import type { TimerHandle, Timers } from '../../std/environment.ts';
import { formatEndpoint } from '../../std/format-endpoint.ts';
import { bytesEqual } from '../../std/hex.ts';
import type { Log } from '../../std/log.ts';
import { type HostPort, isSamePlace } from '../transport.ts';
import {
  type ClusterIdentity,
  deriveClusterId,
  sortVoters,
  type VoterAddress,
  votersDigest,
} from './cluster-identity.ts';
import { IdentityError } from './identity-error.ts';
import { claimProblem, type StoreClaim, StoreRefusedError, StoreRetiredError } from './store-claim.ts';

/** A broker's description of itself, exchanged before links exist. */
export interface Presence {
  readonly brokerId: BrokerId;
  /** Hex. */
  readonly storeId: string;
  readonly cluster: ClusterIdentity | undefined;
  /** Empty if the broker is not a listed voter. */
  readonly votersDigest: Uint8Array;
  /** Derived from the stores of all voters. Empty while some are missing or a cluster may already exist. */
  readonly candidateClusterId: string;
  /** Where other brokers reach it; undefined if it does not say. */
  readonly address?: HostPort;
  /** broker.host */
  readonly brokerHost?: string;
  /** The lost store that an operator told this one to replace. Hex. */
  readonly replaces?: string;
  /** Set in a response if the caller's broker id belongs to another store. */
  readonly claim?: StoreClaim;
}

export interface FormationNetwork {
  /** No broker of an earlier cluster can be on this network, so an empty voter need not listen for one. */
  readonly isPrivate?: boolean;
  /** Exchanges presences. Rejects if unreachable or refused. Must time out about a second after name resolution. */
  ask(voter: VoterAddress, presence: Presence): Promise<Presence>;
}

/**
 * formed: the store is an initial voter. joined: its broker id is not. replaced: its broker id was an initial voter
 * with another store, so it may return only as a learner.
 */
export interface Formation extends ClusterIdentity {
  readonly kind: 'formed' | 'joined' | 'replaced';
}

export interface FormationStore {
  readonly brokerId: BrokerId;
  /** Hex. */
  readonly storeId: string;
  readonly cluster: ClusterIdentity | undefined;
  bind(cluster: ClusterIdentity): Promise<void>;
}

export interface ClusterFormationOptions {
  readonly store: FormationStore;
  /** controller.quorum.voters. */
  readonly voters: readonly VoterAddress[];
  /** This broker's advertised Raft address. */
  readonly address?: HostPort;
  readonly brokerHost?: string | undefined;
  readonly network: FormationNetwork;
  /** See {@link Presence.replaces}. */
  readonly replaces?: string | undefined;
  /** As a member, gives the verdict on a caller whose broker id belongs to another store. */
  judge?(asker: Presence): StoreClaim | undefined;
  readonly timers: Timers;
  readonly log: Log;
  /** The pause between the first two requests to a voter. */
  readonly retryMs?: number;
}

const RETRY_MS = 25;
/** Caps the pause. A late voter contacts the others itself, so they need not poll often. */
const RETRY_MS_MAX = 250;
const RETRY_GROWTH = 1.1;
/**
 * If all voters lost their disks, only the other brokers of their cluster know of it. These look for the voters at this
 * interval, so an empty voter listens for two intervals before it agrees to form a cluster.
 */
export const INTRODUCTION_INTERVAL_MS = 250;
/** A cluster member counts as gone after this many failed requests in a row. */
const FAILURES_MAX = 4;
/** A warning is logged after this many responses without a verdict, which take longer than a first election. */
const UNDECIDED_MAX = 40;
const UNDECIDED =
  "This broker's cluster exists, but cannot admit it until a majority of the metadata voters are running with their data. If that data is lost for good: flotilla recover";
/** Limits the polled cluster members that are not listed voters. */
const FOLLOWED_MAX = 8;

export class ClusterFormation {
  readonly #options: ClusterFormationOptions;
  readonly #others: readonly VoterAddress[];
  readonly #isVoter: boolean;
  readonly #digest: Uint8Array;
  /** The latest presence of each unbound voter. */
  readonly #seen = new Map<BrokerId, Presence>();
  readonly #warned = new Set<string>();
  #candidate = '';
  #binding = false;
  #stopped = false;
  /** A cluster member has contacted this broker. No new cluster forms even if it falls silent: it may be restarting. */
  #knowsOfCluster = false;
  /** Another broker may run at the listed address, in which case this one's properties are a copy. */
  #mayBeCopy = false;
  #hasListened = false;
  readonly #followed = new Set<BrokerId>();
  #undecided = 0;
  #obstacle: string | undefined;
  #wakers = new Set<() => void>();
  #settle: { resolve(formation: Formation): void; reject(error: unknown): void } | undefined;

  constructor(options: ClusterFormationOptions) {
    this.#options = options;
    const { store, voters } = options;
    this.#others = voters.filter((voter) => voter.brokerId !== store.brokerId);
    this.#isVoter = this.#others.length < voters.length;
    this.#digest = this.#isVoter ? votersDigest(voters) : new Uint8Array(0);
  }

  presence(): Presence {
    const { store, address, replaces, brokerHost } = this.#options;
    return {
      ...(brokerHost === undefined ? {} : { brokerHost }),
      ...(address === undefined ? {} : { address }),
      ...(replaces === undefined ? {} : { replaces }),
      brokerId: store.brokerId,
      storeId: store.storeId,
      cluster: store.cluster,
      votersDigest: this.#digest,
      candidateClusterId: this.#candidate,
    };
  }

  /** Handles a caller's presence and returns the response. */
  answer(asker: Presence): Presence {
    this.heard(asker);
    const { cluster } = this.#options.store;
    const claim = cluster === undefined ? undefined : this.#options.judge?.(asker);
    // No verdict is possible until the initial voters are connected.
    const isNeeded = cluster?.initialVoters.some(({ storeId }) => storeId === asker.storeId) === true;
    if (claim === undefined || (claim.verdict === 'examining' && isNeeded)) return this.presence();
    return { ...this.presence(), claim };
  }

  /** Tells the operator why the store is not bound yet; undefined once it is. */
  get obstacle(): string | undefined {
    if (this.#options.store.cluster !== undefined) return undefined;
    if (this.#obstacle !== undefined) return this.#obstacle;
    const crowded = this.#crowdedHost();
    if (crowded !== undefined) return crowded;
    const missing = this.#others.filter((voter) => !this.#seen.has(voter.brokerId));
    const places = missing.map((voter) => `${voter.brokerId}@${formatEndpoint(voter)}`).join(', ');
    if (places === '') return 'The broker is joining its cluster';
    return `The broker is waiting for the other voters of its cluster (controller.quorum.voters): ${places}`;
  }

  heard(presence: Presence): void {
    const { store } = this.#options;
    if (store.cluster !== undefined && presence.cluster !== undefined)
      this.#compare(presence.brokerId, presence.cluster);
    if (!this.#isOpen || presence.brokerId === store.brokerId) return;
    const { address } = presence;
    const listed = this.#others.find((voter) => voter.brokerId === presence.brokerId);
    if (presence.cluster !== undefined) {
      if (!this.#isGenuine(presence.brokerId, presence.cluster)) return;
      if (address === undefined) this.#join(presence.cluster);
      // Only a response says whether this store may use its broker id in that cluster.
      else if (listed === undefined) void this.#follow({ brokerId: presence.brokerId, ...address });
      else this.#wake();
    } else if (listed !== undefined) {
      // A duplicate of a voter's id can send requests too, but only the real voter responds at the listed address.
      if (address === undefined || isSamePlace(address, listed)) this.#heardVoter(presence);
      else this.#wake();
    }
  }

  /**
   * Tells a member of the cluster that this broker is there. Rejects if it cannot be reached, and with a
   * {@link StoreRefusedError} if the cluster has another store under this broker's id.
   */
  async introduce(member: VoterAddress): Promise<void> {
    const { claim } = await this.#options.network.ask(member, this.presence());
    if (claim !== undefined) this.#obey(claim);
  }

  /** Resolves when the store is durably bound to a cluster. Rejects when the disk fails. Called once. */
  run(): Promise<Formation> {
    const { store } = this.#options;
    if (store.cluster !== undefined) return Promise.resolve(formationOf(store, store.cluster));
    const done = new Promise<Formation>((resolve, reject) => {
      this.#settle = { resolve, reject };
    });
    const listed = this.#options.voters.find((voter) => voter.brokerId === store.brokerId);
    if (listed !== undefined) void this.#listen(listed);
    for (const voter of this.#others) void this.#askUntilBound(voter);
    return done;
  }

  /** Stops all requests. {@link run} then never settles. */
  stop(): void {
    this.#stopped = true;
    this.#wake();
  }

  /** Neither bound nor about to be. */
  get #isOpen(): boolean {
    return this.#options.store.cluster === undefined && !this.#binding && !this.#stopped;
  }

  async #listen(listed: VoterAddress): Promise<void> {
    const { address, network } = this.#options;
    this.#mayBeCopy = address !== undefined && !isSamePlace(address, listed);
    this.#updateCandidate();
    for (let i = 0; i < 2 && this.#isOpen && !network.isPrivate; i++) {
      // A request to itself takes as long as another broker's would, even on an overloaded machine.
      await this.#ask(listed);
      this.#mayBeCopy = false;
      await this.#pause(INTRODUCTION_INTERVAL_MS);
    }
    this.#hasListened = true;
    this.#updateCandidate();
    this.#formIfAgreed();
  }

  /** Polls a cluster member that contacted us, until this store is bound or the member is gone. */
  async #follow(member: VoterAddress): Promise<void> {
    if (this.#followed.has(member.brokerId) || this.#followed.size >= FOLLOWED_MAX) return;
    this.#followed.add(member.brokerId);
    this.#knowsOfCluster = true;
    this.#obstacle = undefined;
    this.#undecided = 0;
    this.#updateCandidate();
    for (let failures = 0; this.#isOpen && failures < FAILURES_MAX;) {
      failures = (await this.#ask(member)) ? 0 : failures + 1;
      if (this.#isOpen) await this.#pause(RETRY_MS_MAX);
    }
    this.#followed.delete(member.brokerId);
    if (!this.#isOpen || !this.#isVoter) return;
    this.#waitFor(
      `Broker ${member.brokerId} at ${formatEndpoint(member)} belongs to a cluster that expects this broker, but no longer responds. Start it again. To form a new cluster instead, restart this broker while that one is stopped`,
    );
  }

  async #askUntilBound(voter: VoterAddress): Promise<void> {
    let pauseMs = this.#options.retryMs ?? RETRY_MS;
    while (this.#isOpen) {
      const told = this.#candidate;
      await this.#ask(voter);
      // Send a changed candidate without a pause.
      if (told === this.#candidate && this.#isOpen) await this.#pause(pauseMs);
      pauseMs = Math.min(RETRY_MS_MAX, pauseMs * RETRY_GROWTH);
    }
  }

  /** False if the request failed. */
  async #ask(voter: VoterAddress): Promise<boolean> {
    try {
      const presence = await this.#options.network.ask(voter, this.presence());
      if (presence.brokerId === voter.brokerId) this.#answered(presence, voter);
      else this.#warnOnce(`Broker ${presence.brokerId} responded at the address of voter ${voter.brokerId}`);
    } catch (error) {
      if (error instanceof StoreRefusedError) {
        this.stop();
        this.#settle?.reject(error);
      } else if (error instanceof IdentityError) {
        // Most errors mean that the voter is not up yet. An explicit rejection is worth logging.
        this.#warnOnce(error.message);
      }
      return false;
    }
    return true;
  }

  #answered(presence: Presence, address: HostPort): void {
    if (!this.#isOpen) return;
    const { brokerId, storeId, cluster, claim } = presence;
    const { store } = this.#options;
    if (brokerId === store.brokerId) {
      if (storeId !== store.storeId) this.#obey({ verdict: 'taken', ownerStoreId: storeId, address });
    } else if (cluster === undefined) {
      if (this.#isVoter && this.#others.some((voter) => voter.brokerId === brokerId)) this.#heardVoter(presence);
    } else if (this.#isGenuine(brokerId, cluster)) {
      if (claim === undefined) this.#join(cluster);
      else this.#obey(claim);
    }
  }

  /** Keeps waiting, or throws if the verdict is final. */
  #obey(claim: StoreClaim): void {
    const problem = claimProblem(this.#options.store.brokerId, claim);
    if (problem === undefined) {
      if (++this.#undecided === UNDECIDED_MAX) this.#waitFor(UNDECIDED);
      return;
    }
    if (claim.verdict === 'retired') throw new StoreRetiredError(problem, 'replace');
    if (claim.verdict !== 'absent') throw new StoreRefusedError(problem);
    this.#waitFor(problem);
  }

  #waitFor(obstacle: string): void {
    this.#obstacle = obstacle;
    this.#warnOnce(obstacle);
  }

  #pause(pauseMs: number): Promise<void> {
    return new Promise((resolve) => {
      let timer: TimerHandle | undefined;
      const wake = (): void => {
        this.#wakers.delete(wake);
        timer?.cancel();
        resolve();
      };
      timer = this.#options.timers.after(pauseMs, wake);
      this.#wakers.add(wake);
    });
  }

  #wake(): void {
    for (const wake of [...this.#wakers]) wake();
  }

  #heardVoter(presence: Presence): void {
    if (!bytesEqual(presence.votersDigest, this.#digest)) {
      this.#seen.delete(presence.brokerId);
      this.#updateCandidate();
      this.#warnOnce(
        `Broker ${presence.brokerId} has a different list of voters (controller.quorum.voters) than this broker; no cluster forms until they are the same`,
      );
      return;
    }
    this.#seen.set(presence.brokerId, presence);
    this.#updateCandidate();
    this.#formIfAgreed();
  }

  #crowdedHost(): string | undefined {
    const voters = sortVoters([this.presence(), ...this.#seen.values()]);
    for (const { brokerHost } of voters) {
      const ids = voters.filter((voter) => voter.brokerHost === brokerHost).map((voter) => voter.brokerId);
      if (brokerHost === undefined || ids.length === 1) continue;
      return `Voters ${ids.join(', ')} have the same broker.host, ${brokerHost}; no cluster forms until controller.quorum.voters lists at most one broker of each host`;
    }
    return undefined;
  }

  #updateCandidate(): void {
    const { store } = this.#options;
    const seen = [...this.#seen.values()];
    // One voter that has listened is enough, so a cluster forms at once when the last of its voters starts late.
    const hasListened = this.#hasListened || seen.some(({ candidateClusterId }) => candidateClusterId !== '');
    const crowded = this.#crowdedHost();
    if (crowded !== undefined) this.#warnOnce(crowded);
    const mayForm = crowded === undefined && this.#isVoter && hasListened && !this.#knowsOfCluster && !this.#mayBeCopy;
    const candidate = mayForm && seen.length === this.#others.length ? deriveClusterId([store, ...seen]) : '';
    if (candidate === this.#candidate) return;
    this.#candidate = candidate;
    this.#wake();
  }

  #formIfAgreed(): void {
    if (this.#candidate === '' || this.#settle === undefined || !this.#isOpen) return;
    for (const presence of this.#seen.values()) if (presence.candidateClusterId !== this.#candidate) return;
    const { store, voters } = this.#options;
    const initialVoters = sortVoters(voters).map((voter) => ({
      brokerId: voter.brokerId,
      host: voter.host,
      port: voter.port,
      storeId: this.#seen.get(voter.brokerId)?.storeId ?? store.storeId,
    }));
    this.#bind({ clusterId: this.#candidate, initialVoters });
  }

  /** Warns if another cluster expects this broker, although its store is already bound. */
  #compare(from: BrokerId, { clusterId, initialVoters }: ClusterIdentity): void {
    const { store } = this.#options;
    if (clusterId === store.cluster?.clusterId || !initialVoters.some((each) => each.brokerId === store.brokerId))
      return;
    this.#warnOnce(
      `Broker ${from} expects broker ${store.brokerId} of cluster ${clusterId} at this address, but this broker belongs to cluster ${store.cluster?.clusterId}. If the data directory (log.dirs) was replaced and has no records that you need, move it aside with flotilla storage set-aside --force, and start this broker while broker ${from} is running`,
    );
  }

  #isGenuine(from: BrokerId, cluster: ClusterIdentity): boolean {
    if (deriveClusterId(cluster.initialVoters) === cluster.clusterId) return true;
    this.#warnOnce(`Broker ${from} claims cluster id ${cluster.clusterId}, which does not match its initial voters`);
    return false;
  }

  #join(cluster: ClusterIdentity): void {
    if (this.#settle !== undefined) this.#bind(cluster);
  }

  #bind(cluster: ClusterIdentity): void {
    const { store } = this.#options;
    const settle = this.#settle;
    this.#binding = true;
    this.#wake();
    store.bind(cluster).then(
      () => {
        if (!this.#stopped) settle?.resolve(formationOf(store, cluster));
      },
      (error: unknown) => settle?.reject(error),
    );
  }

  #warnOnce(sentence: string): void {
    if (this.#warned.has(sentence)) return;
    this.#warned.add(sentence);
    this.#options.log.warn({}, sentence);
  }
}

/** The role of a bound store in `cluster`. */
export function formationOf(
  store: { readonly brokerId: BrokerId; readonly storeId: string },
  cluster: ClusterIdentity,
): Formation {
  const same = cluster.initialVoters.find((voter) => voter.brokerId === store.brokerId);
  const kind = same === undefined ? 'joined' : same.storeId === store.storeId ? 'formed' : 'replaced';
  return { kind, clusterId: cluster.clusterId, initialVoters: cluster.initialVoters };
}
