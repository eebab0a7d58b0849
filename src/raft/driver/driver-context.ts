/** The state that the driver's parts share, one per broker. */
import type { GroupId, ReplicaId } from '../../std/brands.ts';
import type { GroupReplica, ReplicaHost } from './group-replica.ts';

export interface DriverContext extends ReplicaHost {
  readonly replicas: ReadonlyMap<GroupId, GroupReplica>;
  readonly replicasById: ReadonlyMap<ReplicaId, GroupReplica>;
  /** Rechecks whether the replica follows its announced leader, for changes that no step reports. Within a pass. */
  reviewFollowing(replica: GroupReplica): void;
}
