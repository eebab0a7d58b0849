/**
 * Decides whether a data directory may take over another's broker id. A broker with a new disk must be accepted
 * automatically. One with a copied node.id must not, even while the real one restarts.
 *
 * The registered address is probed. If the new directory responds, it is accepted. If another one does, it is rejected.
 * If none does, the operator must confirm with `replaced.directory.id`.
 */
import type { InitialVoter, VoterAddress } from '../../../raft/identity/cluster-identity.ts';
import type { Presence } from '../../../raft/identity/formation.ts';
import type { ClaimVerdict, StoreClaim } from '../../../raft/identity/store-claim.ts';
import type { BrokerId } from '../../../std/brands.ts';
import type { MetadataState } from '../metadata/metadata-state.ts';

/** The limit on cached probe results. The oldest is dropped, and probed again on demand. */
const EXAMINED_MAX = 64;
/** Failed probes before the owner counts as absent. */
const ATTEMPTS = 3;

export interface StoreClaimsOptions {
  /** These own their ids from cluster formation, although they register only once there is a controller. */
  readonly initialVoters: readonly InitialVoter[];
  image(): Pick<MetadataState, 'brokers' | 'retiredStores' | 'clusterId'>;
  /** Whether the image is nearly up to date. */
  isCurrent(): boolean;
  /** Probes an address. Rejects after about a second without a response. */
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

  /** Checks an introduction or registration. Returns undefined if it is accepted. */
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
    // Do not cache a rejection, so that the next attempt probes again.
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

  /** The directory id of the expected broker at this address, or undefined if it is not there. */
  async #whoAnswers(place: VoterAddress): Promise<string | undefined> {
    for (let attempt = 0; attempt < ATTEMPTS; attempt++) {
      try {
        const found = await this.#options.ask(place);
        return found.brokerId === place.brokerId ? found.storeId : undefined;
      } catch {
        // Retry, because a broker that is starting on a busy machine may be slow.
      }
    }
    return undefined;
  }
}
