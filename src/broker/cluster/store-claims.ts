/**
 * Whether a store may take the broker id of another one. A broker with a new disk must be let in by itself; a second broker
 * with a copied node.id must not, above all not in the seconds in which the right one restarts. Whoever answers at the
 * address that is registered for the id decides: the new store itself (the old one cannot be there any more), the old one,
 * or nobody, and then it takes somebody's word.
 */
import type { InitialVoter, VoterAddress } from '../../raft/identity/cluster-identity.ts';
import type { Presence } from '../../raft/identity/formation.ts';
import type { ClaimVerdict, StoreClaim } from '../../raft/identity/store-claim.ts';
import type { BrokerId } from '../../std/brands.ts';
import type { MetadataState } from './metadata-state.ts';

/** Stores that were examined and have not registered; the oldest are forgotten, and examined again if they still ask. */
const EXAMINED_MAX = 64;
/** Questions without an answer after which nobody is there. */
const ATTEMPTS = 3;

export interface StoreClaimsOptions {
  /** Who formed the cluster: each has its id from then on, although it registers only once there is a leader. */
  readonly initialVoters: readonly InitialVoter[];
  image(): Pick<MetadataState, 'brokers' | 'retiredStores' | 'clusterId'>;
  /** The image has what the cluster decided so far, but for the last moments. */
  isCurrent(): boolean;
  /** Who answers there. Rejects if nobody does, within a second or so. */
  ask(place: VoterAddress): Promise<{ readonly brokerId: BrokerId; readonly storeId: string }>;
}

type Claimant = Pick<Presence, 'brokerId' | 'storeId' | 'replaces'> & Partial<Pick<Presence, 'cluster'>>;

interface Examined {
  readonly ownerStoreId: string;
  result: 'running' | 'itself' | 'other' | 'nobody';
}

export class StoreClaims {
  readonly #options: StoreClaimsOptions;
  readonly #examined = new Map<string, Examined>();

  constructor(options: StoreClaimsOptions) {
    this.#options = options;
  }

  /** What to say to a broker that introduces itself or wants to be registered; undefined if nothing is in its way. */
  judge({ brokerId, storeId, cluster, replaces }: Claimant): StoreClaim | undefined {
    const { image, isCurrent } = this.#options;
    const { brokers, retiredStores, clusterId } = image();
    if (cluster !== undefined && cluster.clusterId !== clusterId) return undefined;
    const registration = brokers.get(brokerId);
    const founder = this.#options.initialVoters.find((voter) => voter.brokerId === brokerId);
    const owner = registration ?? founder;
    const address = {
      host: registration?.raftHost ?? founder?.host ?? '',
      port: registration?.raftPort ?? founder?.port ?? 0,
    };
    const claim = (verdict: ClaimVerdict): StoreClaim => ({
      verdict,
      ownerStoreId: owner?.storeId ?? storeId,
      address,
    });
    if (retiredStores.has(storeId)) return claim('retired');
    if (owner?.storeId === storeId) return undefined;
    // A broker whose metadata is missing or old learns of the others only from their introductions.
    if (cluster !== undefined && owner === undefined) return undefined;
    if (!isCurrent()) return claim('examining');
    if (owner === undefined) return undefined;
    const examined = this.#examined.get(storeId);
    if (examined?.ownerStoreId !== owner.storeId) {
      this.#examine(storeId, owner.storeId, { brokerId, ...address });
      return claim('examining');
    }
    if (examined.result === 'running') return claim('examining');
    if (examined.result === 'nobody' && replaces === owner.storeId) examined.result = 'itself';
    if (examined.result === 'itself') return undefined;
    // Told once: by the next time things may have changed.
    this.#examined.delete(storeId);
    return claim(examined.result === 'other' ? 'taken' : 'absent');
  }

  #examine(storeId: string, ownerStoreId: string, place: VoterAddress): void {
    const examined: Examined = { ownerStoreId, result: 'running' };
    this.#examined.delete(storeId);
    this.#examined.set(storeId, examined);
    const [oldest] = this.#examined.keys();
    if (this.#examined.size > EXAMINED_MAX && oldest !== undefined) this.#examined.delete(oldest);
    void this.#whoAnswers(place).then((found) => {
      examined.result = found === undefined ? 'nobody' : found === storeId ? 'itself' : 'other';
    });
  }

  /** The store of the broker at this place; undefined if it is not there. */
  async #whoAnswers(place: VoterAddress): Promise<string | undefined> {
    for (let attempt = 0; attempt < ATTEMPTS; attempt++) {
      try {
        const found = await this.#options.ask(place);
        return found.brokerId === place.brokerId ? found.storeId : undefined;
      } catch {
        // A broker that starts on a busy machine may need more than one question's time.
      }
    }
    return undefined;
  }
}
