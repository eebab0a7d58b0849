/**
 * A cluster below the floor raises itself to it, and does nothing else before:
 *
 * - Its brokers link only to peers that support the floor (store-policy.ts).
 * - A broker stops if it meets one of an older version (floor-obstacle.ts).
 * - The controller commits the raise before any other change, and needs only a quorum (change-executor.ts).
 * - Until a broker has applied that entry, it serves only our tools, and its partitions have no ready leader.
 */
import { DirectoryError } from '../../../raft/identity/identity-error.ts';
import type { RaftGroups } from '../../../raft/raft-group.ts';
import { BackgroundTask } from '../../../std/background-task.ts';
import type { BrokerId } from '../../../std/brands.ts';
import type { Timers } from '../../../std/environment.ts';
import type { Log } from '../../../std/log.ts';
import type { ClusterController } from '../controller/cluster-controller.ts';
import type { MetadataStateMachine } from '../metadata/metadata-state-machine.ts';
import { floorObstacle } from './floor-obstacle.ts';

const INTERVAL_MS = 100;
const TIMEOUT_MS = 2_000;

export interface FloorOptions {
  readonly brokerId: BrokerId;
  readonly raft: RaftGroups;
  readonly stateMachine: MetadataStateMachine;
  readonly controller: Pick<ClusterController, 'changes' | 'refresh'>;
  readonly timers: Timers;
  readonly log: Log;
  fail(error: unknown): void;
}

/** Asks for the raise. Beside an older version it stops this broker, which would lead partitions without serving them. */
export function floorTask({
  brokerId,
  raft,
  stateMachine,
  controller,
  timers,
  log,
  fail,
}: FloorOptions): BackgroundTask {
  let storedLevel: number | undefined;
  const run = async (): Promise<void> => {
    const { image, isBelowFloor, floorLevel: level } = stateMachine;
    if (!isBelowFloor) {
      const raised = `The feature level was raised from ${storedLevel} to ${level}, the lowest at which this version works`;
      if (storedLevel !== undefined)
        log.warn({}, `${raised}. Versions that do not support it can no longer open this data`);
      return task.stop();
    }
    // A new cluster gets its level with the first registration.
    if (image.brokers.size === 0) return;
    storedLevel ??= image.featureLevel;
    // This replica may only lag.
    if (!(await controller.refresh(TIMEOUT_MS))) return;
    const obstacle = floorObstacle(stateMachine, raft, brokerId);
    if (obstacle !== undefined) throw new DirectoryError(obstacle);
    // Any change causes the raise. This one does nothing on a controller of an older version.
    const change = { kind: 'raiseFeatureLevel', level, validateOnly: true } as const;
    await controller.changes.execute(change, TIMEOUT_MS);
  };
  const task: BackgroundTask = new BackgroundTask({ timers, intervalMs: INTERVAL_MS, run, fail });
  return task;
}
