/** A replica as its own parts see it: its streams, its withholding, and a running transfer or membership change. */
import type { BrokerId, ReplicaId } from '../../std/brands.ts';
import type { RaftCore } from '../core/raft-core.ts';
import type { Effects, Member, RaftEvent, ReplicaProgress } from '../core/types.ts';
import type { RaftGroup } from '../raft-group.ts';
import type { StateMachine } from '../state-machine.ts';
import type { MembershipHistory } from './membership-history.ts';

interface Operation {
  end(succeeded: boolean): void;
}

export interface ReplicaView extends RaftGroup {
  readonly core: RaftCore | undefined;
  readonly stateMachine: StateMachine;
  readonly removed: boolean;
  readonly members: ReadonlyMap<BrokerId, ReplicaId>;
  readonly membershipHistory: MembershipHistory;
  readonly streams: ReadonlyMap<ReplicaId, { reset(): void }>;
  readonly withholding: { isFrom(broker: BrokerId): boolean };
  /** Its vote or pre-vote in an election that has no winner yet. `flushedMs` is Infinity until it is flushed. */
  readonly openVote: { readonly flushedMs: number } | undefined;
  transfer: Operation | undefined;
  change: (Operation & { advance(): void }) | undefined;
  memberOf(replicaId: ReplicaId): Member | undefined;
  progressOf(replicaId: ReplicaId): ReplicaProgress | undefined;
  /** Steps the core and carries out its effects. Within a pass. */
  step(event: RaftEvent): Effects;
}
