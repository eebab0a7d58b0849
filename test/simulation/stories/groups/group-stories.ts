import { churningConsumers } from './churning-consumers.ts';
import { deposedAssigner } from './deposed-assigner.ts';
import { handedOverPartitions } from './handed-over-partitions.ts';
import { migratingConsumers } from './migrating-consumers.ts';
import { restoredOffsets } from './restored-offsets.ts';
import { unheardDeletion } from './unheard-deletion.ts';
import { uninformedAssigner } from './uninformed-assigner.ts';

export const GROUP_STORIES = {
  churningConsumers,
  deposedAssigner,
  handedOverPartitions,
  migratingConsumers,
  restoredOffsets,
  unheardDeletion,
  uninformedAssigner,
};
