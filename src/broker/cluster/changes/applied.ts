import type { ReplicaId } from '../../../std/brands.ts';
import type { MetadataState } from '../metadata/metadata-state.ts';

/** done: the item took effect. Everything else changed nothing. */
export type ItemOutcome = 'done' | 'topicExists' | 'unknownTopic' | 'unknownBroker' | 'conflict';

export type ApplyResult =
  /** One per item of the command, in its order. */
  | { readonly kind: 'items'; readonly outcomes: readonly ItemOutcome[] }
  | { readonly kind: 'registered'; readonly metadataReplicaId: ReplicaId }
  /** The data directory has been retired. */
  | { readonly kind: 'storeRetired' }
  | { readonly kind: 'producerIds'; readonly first: number; readonly count: number };

/** `state` does not have the new applied index yet. */
export interface Applied {
  readonly state: MetadataState;
  readonly result: ApplyResult;
}

export const DONE: ApplyResult = { kind: 'items', outcomes: ['done'] };
