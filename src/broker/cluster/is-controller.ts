import type { RaftGroups } from '../../raft/raft-group.ts';
import { METADATA_GROUP_ID } from '../../std/brands.ts';

export function isController(raft: RaftGroups): boolean {
  return raft.get(METADATA_GROUP_ID)?.isReady === true;
}
