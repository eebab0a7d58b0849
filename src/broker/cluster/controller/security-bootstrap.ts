/** Creates the cluster's secret and bootstrap users if there is no secret yet. */
import type { RaftGroups } from '../../../raft/raft-group.ts';
import { BackgroundTask } from '../../../std/background-task.ts';
import { METADATA_GROUP_ID } from '../../../std/brands.ts';
import type { Clock, Random, Timers } from '../../../std/environment.ts';
import { toHex } from '../../../std/hex.ts';
import type { BootstrapUser } from '../../security/sasl/bootstrap-users.ts';
import { createCredential } from '../../security/sasl/create-credential.ts';
import type { MetadataStateMachine } from '../metadata/metadata-state-machine.ts';
import type { ChangeClient } from './change-client.ts';

const INTERVAL_MS = 1_000;
const TIMEOUT_MS = 10_000;
/** The controller goes first. But while SASL is turned on in a rolling restart, it may not have the properties yet. */
const CONTROLLER_FIRST_MS = 5_000;
const SECRET_BYTES = 32;

export interface SecurityFounderOptions {
  readonly raft: Pick<RaftGroups, 'get' | 'leaderOf'>;
  readonly stateMachine: MetadataStateMachine;
  readonly changes: ChangeClient;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
  /** sasl.bootstrap.credentials. Undefined if this broker does not authenticate users. */
  readonly firstUsers: readonly BootstrapUser[] | undefined;
  fail(error: unknown): void;
}

export function securityBootstrapTask(options: SecurityFounderOptions): BackgroundTask {
  const { raft, stateMachine, changes, clock, timers, random, firstUsers, fail } = options;
  const isDue = (): boolean =>
    firstUsers !== undefined && !stateMachine.isBelowFloor && stateMachine.image.security.secret === undefined;
  let controllerSeenMs: number | undefined;
  const isOwnTurn = (): boolean => {
    const group = raft.get(METADATA_GROUP_ID);
    if (group?.role === 'leader') return group.isReady;
    const nowMs = clock.monotonicMs();
    controllerSeenMs = raft.leaderOf(METADATA_GROUP_ID) === undefined ? undefined : (controllerSeenMs ?? nowMs);
    return nowMs - (controllerSeenMs ?? nowMs) >= CONTROLLER_FIRST_MS;
  };
  const task = new BackgroundTask({
    timers,
    intervalMs: INTERVAL_MS,
    fail,
    async run() {
      if (!isDue() || !isOwnTurn()) return;
      const credentials = firstUsers!.map((user) => createCredential(user, random));
      const secret = toHex(random.bytes(SECRET_BYTES));
      await changes.execute<'foundSecurity'>({ kind: 'foundSecurity', secret, credentials }, TIMEOUT_MS);
    },
  });
  stateMachine.onImageChanged(() => {
    if (isDue()) task.trigger();
  });
  return task;
}
