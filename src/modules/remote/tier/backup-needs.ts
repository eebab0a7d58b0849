/** What the backup of the cluster needs of the objects of tiered topics: its points name them instead of having copies. */
import type { DroppedExtent, TieredPartition } from '../../../broker/partition/tier/tiered-extent.ts';

/** With the key of its object below the folder of the cluster. */
export interface DroppedObject extends DroppedExtent {
  readonly key: string;
}

export interface BackupNeeds {
  /** As it is now, for what was dropped before the call. Rejects with an ObjectStoreError while that can not be read. */
  look(): Promise<NeedsNow>;
}

export interface NeedsNow {
  /** Those that no point needs, and none will. `term` is that of the leader whose state has them as dropped. */
  unneeded(
    partition: TieredPartition & { readonly term: number },
    dropped: readonly DroppedObject[],
  ): Promise<readonly DroppedObject[]>;
  /** Whether a point needs objects of a topic that is not there any more, or may need some soon. */
  isTopicNeeded(topicId: string): Promise<boolean>;
}
