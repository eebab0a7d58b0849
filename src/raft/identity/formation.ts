/**
 * Owns how a store becomes part of a cluster.
 *
 * A cluster forms once: when every listed voter says that its store is empty, that it lists the same voters, and that it has
 * seen the same stores (its candidate cluster id). Then each voter binds itself, alone, to the id that follows from those
 * stores. A voter that bound itself told its candidate before and never another one after, so two voters never bind to
 * different clusters. One that crashed before it bound finds its own store among the initial voters of those that did.
 * A broker whose store is not among them joins; a voter whose store is another than the one that formed is `replaced`, and
 * never acts as its old self. A store that is bound already needs nobody.
 *
 * A broker id belongs to one store. A store that finds another one under its id binds only after members of the cluster saw
 * that it stands in the other one's place, or when somebody said that the other one is lost; otherwise it stays out.
 */
import type { BrokerId } from '../../std/brands.ts';
import type { TimerHandle, Timers } from '../../std/environment.ts';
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

/** What a broker says of itself before links exist. */
export interface Presence {
  readonly brokerId: BrokerId;
  /** Hex. */
  readonly storeId: string;
  readonly cluster: ClusterIdentity | undefined;
  /** Of the listed voters; empty if the broker is not one of them. */
  readonly votersDigest: Uint8Array;
  /** The cluster id that follows from the stores of all voters, as seen now; empty while some are missing, or a cluster may exist. */
  readonly candidateClusterId: string;
  /** Where other brokers reach it; undefined if it does not say. */
  readonly address?: HostPort;
  /** A lost store whose place this one takes, because somebody said so. Hex. */
  readonly replaces?: string;
  /** In an answer: another store has the broker id of the one that asked, and what follows. */
  readonly claim?: StoreClaim;
}

export interface FormationNetwork {
  /** Tells `voter` the own presence and gets its. Rejects when it can not be reached or says why it does not answer; must end by itself, a second or so after its name is resolved. */
  ask(voter: VoterAddress, presence: Presence): Promise<Presence>;
}

/** formed: the store is one of the initial voters. joined: it never was a voter. replaced: its broker id was, with a store that is gone; it may come back only as a learner. */
export interface Formation extends ClusterIdentity {
  readonly kind: 'formed' | 'joined' | 'replaced';
}

/** The part of a {@link Store} that formation works on. */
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
  /** Own Raft port as others reach it, told to whoever asks. */
  readonly address?: HostPort;
  readonly network: FormationNetwork;
  /** See {@link Presence.replaces}. */
  readonly replaces?: string | undefined;
  /** What this broker, once it is a member, says to one that asks under the id of another store. */
  judge?(asker: Presence): StoreClaim | undefined;
  readonly timers: Timers;
  readonly log: Log;
  /** Pause between the first two questions to the same voter. */
  readonly retryMs?: number;
}

const RETRY_MS = 25;
/** The pause grows up to this: a voter that comes late asks the others itself, so nobody needs to look for it often. */
const RETRY_MS_MAX = 250;
const RETRY_GROWTH = 1.1;
/**
 * If all voters lost their disks, only the other brokers of their cluster know of it. These look for the voters at this
 * interval, so an empty voter listens for two intervals before it agrees to form a cluster.
 */
export const INTRODUCTION_INTERVAL_MS = 250;
/** Questions without an answer after which a member of a cluster is gone. */
const FAILURES_MAX = 4;
/** Answers without a decision after which somebody has to know. */
const UNDECIDED_MAX = 20;
const UNDECIDED =
  'There is a cluster that this broker belongs to, but it cannot decide now: most of the brokers that vote on its metadata have to run, with their data. If that is lost for good: flotilla recover';
/** Members of clusters that are asked although no list has them. */
const FOLLOWED_MAX = 8;

export class ClusterFormation {
  readonly #options: ClusterFormationOptions;
  readonly #others: readonly VoterAddress[];
  readonly #isVoter: boolean;
  readonly #digest: Uint8Array;
  /** The latest word of each unbound voter. */
  readonly #seen = new Map<BrokerId, Presence>();
  readonly #warned = new Set<string>();
  #candidate = '';
  #binding = false;
  #stopped = false;
  /** A member of a cluster has looked for this broker. It may be restarting if it falls silent, so none is formed. */
  #knowsOfCluster = false;
  /** Another broker may run at the listed address: then this one's properties are a copy of its. */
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

  /** What this broker says of itself, before, during and after formation. */
  presence(): Presence {
    const { store, address, replaces } = this.#options;
    return {
      ...(address === undefined ? {} : { address }),
      ...(replaces === undefined ? {} : { replaces }),
      brokerId: store.brokerId,
      storeId: store.storeId,
      cluster: store.cluster,
      votersDigest: this.#digest,
      candidateClusterId: this.#candidate,
    };
  }

  /** Takes the presence of a broker that asks, and gives the answer. */
  answer(asker: Presence): Presence {
    this.heard(asker);
    const { cluster } = this.#options.store;
    const claim = cluster === undefined ? undefined : this.#options.judge?.(asker);
    // Nothing can be decided before the stores that form the cluster are together.
    const isNeeded = cluster?.initialVoters.some(({ storeId }) => storeId === asker.storeId) === true;
    if (claim === undefined || (claim.verdict === 'examining' && isNeeded)) return this.presence();
    return { ...this.presence(), claim };
  }

  /** Why the store is not bound yet, for people; undefined once it is. */
  get obstacle(): string | undefined {
    if (this.#options.store.cluster !== undefined) return undefined;
    if (this.#obstacle !== undefined) return this.#obstacle;
    const missing = this.#others.filter((voter) => !this.#seen.has(voter.brokerId));
    const places = missing.map(({ brokerId, host, port }) => `${brokerId}@${host}:${port}`).join(', ');
    if (places === '') return 'It is becoming part of its cluster';
    return `It waits for the other voters of its cluster (controller.quorum.voters): ${places}`;
  }

  /** Takes the presence of a broker that asked. */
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
      // Only an answer says whether this store may take its broker id there.
      else if (listed === undefined) void this.#follow({ brokerId: presence.brokerId, ...address });
      else this.#wake();
    } else if (listed !== undefined) {
      // A second broker under the id of a voter asks, too, but only the right one answers where the list has it.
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

  /** Asks nobody any more; {@link run} then never settles. */
  stop(): void {
    this.#stopped = true;
    this.#wake();
  }

  /** Neither bound nor about to be. */
  get #isOpen(): boolean {
    return this.#options.store.cluster === undefined && !this.#binding && !this.#stopped;
  }

  async #listen(listed: VoterAddress): Promise<void> {
    const { address } = this.#options;
    this.#mayBeCopy = address !== undefined && !isSamePlace(address, listed);
    this.#updateCandidate();
    for (let i = 0; i < 2 && this.#isOpen; i++) {
      // Asking itself takes as long as another broker's request does, also on an overloaded machine.
      await this.#ask(listed);
      this.#mayBeCopy = false;
      await this.#pause(INTRODUCTION_INTERVAL_MS);
    }
    this.#hasListened = true;
    this.#updateCandidate();
    this.#formIfAgreed();
  }

  /** Asks a member of a cluster that came by itself, until this store is bound or that one is gone. */
  async #follow(member: VoterAddress): Promise<void> {
    if (this.#followed.has(member.brokerId) || this.#followed.size >= FOLLOWED_MAX) return;
    this.#followed.add(member.brokerId);
    this.#knowsOfCluster = true;
    this.#obstacle = undefined;
    this.#undecided = 0;
    this.#updateCandidate();
    for (let failures = 0; this.#isOpen && failures < FAILURES_MAX; ) {
      failures = (await this.#ask(member)) ? 0 : failures + 1;
      if (this.#isOpen) await this.#pause(RETRY_MS_MAX);
    }
    this.#followed.delete(member.brokerId);
    if (!this.#isOpen || !this.#isVoter) return;
    this.#waitFor(
      `Broker ${member.brokerId} at ${member.host}:${member.port} belongs to a cluster that expects this broker, but no longer responds. Start it again. To form a new cluster instead, restart this broker while that one is stopped`,
    );
  }

  async #askUntilBound(voter: VoterAddress): Promise<void> {
    let pauseMs = this.#options.retryMs ?? RETRY_MS;
    while (this.#isOpen) {
      const told = this.#candidate;
      await this.#ask(voter);
      // What it does not know yet it shall hear at once.
      if (told === this.#candidate && this.#isOpen) await this.#pause(pauseMs);
      pauseMs = Math.min(RETRY_MS_MAX, pauseMs * RETRY_GROWTH);
    }
  }

  /** False if nobody answered. */
  async #ask(voter: VoterAddress): Promise<boolean> {
    try {
      const presence = await this.#options.network.ask(voter, this.presence());
      if (presence.brokerId === voter.brokerId) this.#answered(presence, voter);
      else this.#warnOnce(`Broker ${presence.brokerId} answers at the address of voter ${voter.brokerId}`);
    } catch (error) {
      if (error instanceof StoreRefusedError) {
        this.stop();
        this.#settle?.reject(error);
      } else if (error instanceof IdentityError) {
        // Not up yet, most often; a voter that is up and refuses says why in words worth showing.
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

  /** Goes on waiting, or throws if there is nothing to wait for. */
  #obey(claim: StoreClaim): void {
    const problem = claimProblem(this.#options.store.brokerId, claim);
    if (problem === undefined) {
      if (++this.#undecided === UNDECIDED_MAX) this.#waitFor(UNDECIDED);
      return;
    }
    if (claim.verdict === 'retired') throw new StoreRetiredError(problem);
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
        `Broker ${presence.brokerId} has another list of voters (controller.quorum.voters) than this broker; no cluster forms until they are the same`,
      );
      return;
    }
    this.#seen.set(presence.brokerId, presence);
    this.#updateCandidate();
    this.#formIfAgreed();
  }

  #updateCandidate(): void {
    const { store } = this.#options;
    const seen = [...this.#seen.values()];
    // One voter that has listened is enough, so a cluster forms at once when the last of its voters starts late.
    const hasListened = this.#hasListened || seen.some(({ candidateClusterId }) => candidateClusterId !== '');
    const mayForm = this.#isVoter && hasListened && !this.#knowsOfCluster && !this.#mayBeCopy;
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

  /** Too late to join it, when this store has a cluster of its own; but somebody has to know. */
  #compare(from: BrokerId, { clusterId, initialVoters }: ClusterIdentity): void {
    const { store } = this.#options;
    if (clusterId === store.cluster?.clusterId || !initialVoters.some((each) => each.brokerId === store.brokerId))
      return;
    this.#warnOnce(
      `Broker ${from} looks here for broker ${store.brokerId} of cluster ${clusterId}, but this one belongs to cluster ${store.cluster?.clusterId}. If the data directory (log.dirs) was replaced, stop this broker and start it with an empty one while broker ${from} runs`,
    );
  }

  #isGenuine(from: BrokerId, cluster: ClusterIdentity): boolean {
    if (deriveClusterId(cluster.initialVoters) === cluster.clusterId) return true;
    this.#warnOnce(`Broker ${from} claims cluster ${cluster.clusterId}, which is not that of its initial voters`);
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

/** What a store bound to `cluster` is in it. */
export function formationOf(
  store: { readonly brokerId: BrokerId; readonly storeId: string },
  cluster: ClusterIdentity,
): Formation {
  const same = cluster.initialVoters.find((voter) => voter.brokerId === store.brokerId);
  const kind = same === undefined ? 'joined' : same.storeId === store.storeId ? 'formed' : 'replaced';
  return { kind, clusterId: cluster.clusterId, initialVoters: cluster.initialVoters };
}
