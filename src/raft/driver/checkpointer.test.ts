import { setImmediate as soon } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { Checkpointer } from './checkpointer.ts';
import type { DriverContext } from './driver-context.ts';
import type { GroupReplica } from './group-replica.ts';

test('a replica that needs another checkpoint during one gets it without a further entry', async () => {
  const written: number[] = [];
  let bytes = 0;
  const replica = {
    appliedIndex: 0,
    checkpointIndex: 0,
    core: {},
    membershipHistory: { at: () => ({ voters: [], votersOutgoing: [], learners: [] }), checkpointed() {} },
    stateMachine: {
      bytesSinceCheckpoint: () => bytes,
      async checkpoint() {
        bytes = 0;
        return { index: replica.appliedIndex, term: 1, payload: new Uint8Array(0) };
      },
    },
  };
  const checkpointer = new Checkpointer({
    config: { checkpointBytes: 10, checkpointsRunningMax: 1 },
    metrics: { checkpoints: 0 },
    storage: {
      termAt: () => 1,
      firstIndex: () => 1,
      setCheckpoint: (_: number, { index }: { index: number }) => written.push(index),
    },
    enqueue: (work: () => void) => work(),
    afterFlush() {},
    step() {},
  } as unknown as DriverContext);

  for (const index of [1, 2]) {
    replica.appliedIndex = index;
    bytes += 10;
    checkpointer.considerSize(replica as unknown as GroupReplica);
  }
  await soon();
  expect(written).toEqual([1, 2]);
});
