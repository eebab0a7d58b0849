import { assert } from '../../std/assert.ts';
import type { Membership } from '../core/types.ts';
import type { StateCheckpoint } from '../state-machine.ts';
import type { DriverContext } from './driver-context.ts';
import type { GroupReplica } from './group-replica.ts';
import { encodeCheckpointPayload } from './replica-codec.ts';

/**
 * Activates the state that a frozen replica has made durable, with one WAL frame that discards the log. Until that
 * frame is flushed, a restart finds the old state. Calls `done` even if the replica was removed. Within a pass.
 */
export function installState(
  context: DriverContext,
  replica: GroupReplica,
  { index, term, payload: state }: StateCheckpoint,
  membership: Membership,
  done: () => void,
): void {
  const { storage } = context;
  assert(replica.frozen, 'A replica must be frozen while it installs a snapshot');
  assert(index > replica.appliedIndex, 'An installed snapshot must be newer than the applied state');
  assert(replica.role !== 'leader', 'A leader must not install a snapshot');
  assert(storage.termAt(replica.replicaId, index) !== term, 'A frozen log does not grow');
  const payload = encodeCheckpointPayload({ membership, state });
  const lsn = storage.setCheckpoint(replica.replicaId, { index, term, payload }, { resetLog: true });
  context.afterFlush(lsn, () => {
    if (replica.removed) return done();
    replica.appliedIndex = index;
    replica.appliedTerm = term;
    replica.applyTarget = index;
    replica.checkpointIndex = index;
    replica.membershipHistory.reset(index, membership);
    context.step(replica, { kind: 'snapshotInstalled', nowMs: context.nowMs, index, term, membership });
    replica.stateMachine.checkpointDurable?.(index);
    done();
  });
}
