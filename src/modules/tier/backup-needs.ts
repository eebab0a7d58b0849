/** Tells which tiered objects the backup still needs. Recovery points refer to them instead of copying them. */
import type { DroppedExtent, TieredPartition } from '../../broker/partition/tier/tiered-extent.ts';

/** `key` is relative to the cluster's folder. */
export interface DroppedObject extends DroppedExtent {
  readonly key: string;
}

export interface BackupNeeds {
  /** The result is valid for objects dropped before the call. Rejects with an ObjectStoreError. */
  look(): Promise<NeedsNow>;
}

export interface NeedsNow {
  /** The objects that no current or future point needs. `term` is that of the calling leader. */
  unneeded(
    partition: TieredPartition & { readonly term: number },
    dropped: readonly DroppedObject[],
  ): Promise<readonly DroppedObject[]>;
  /** Whether a current or upcoming point may need objects of a deleted topic. */
  isTopicNeeded(topicId: string): Promise<boolean>;
}
