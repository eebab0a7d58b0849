/** The error codes that a group coordinator may return. Any other code is fatal for at least one client library. */
import { ErrorCode } from '../../../src/kafka-protocol/error-codes.ts';
import { nameOfCode } from '../../chaos/clients/outcome.ts';
import { Violation } from '../raft-oracle.ts';
import type { VirtualClient } from './virtual-client.ts';

const MOVED = [ErrorCode.NONE, ErrorCode.NOT_COORDINATOR];
const OUT = [ErrorCode.UNKNOWN_MEMBER_ID, ErrorCode.ILLEGAL_GENERATION, ErrorCode.FENCED_INSTANCE_ID];
const { COORDINATOR_NOT_AVAILABLE, COORDINATOR_LOAD_IN_PROGRESS, REBALANCE_IN_PROGRESS } = ErrorCode;

/** Based on the Java consumer, aiokafka and kafka-python. */
const SURVIVED = {
  JoinGroup: [...MOVED, ...OUT, COORDINATOR_NOT_AVAILABLE, COORDINATOR_LOAD_IN_PROGRESS, ErrorCode.MEMBER_ID_REQUIRED],
  SyncGroup: [...MOVED, ...OUT, COORDINATOR_NOT_AVAILABLE, REBALANCE_IN_PROGRESS],
  Heartbeat: [...MOVED, ...OUT, COORDINATOR_NOT_AVAILABLE, REBALANCE_IN_PROGRESS],
  OffsetCommit: [
    ...[...MOVED, ...OUT, COORDINATOR_NOT_AVAILABLE, COORDINATOR_LOAD_IN_PROGRESS, REBALANCE_IN_PROGRESS],
    ...[ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, ErrorCode.REQUEST_TIMED_OUT],
  ],
  OffsetFetch: [...MOVED, COORDINATOR_LOAD_IN_PROGRESS],
} satisfies Record<string, readonly ErrorCode[]>;

/** Every answer of a coordinator goes through here. */
export function expectSurvivedCode(client: VirtualClient, request: keyof typeof SURVIVED, code: number): void {
  const survived: readonly number[] = SURVIVED[request];
  if (survived.includes(code)) return;
  client.options.broken(new Violation(`${request} is answered with ${nameOfCode(code)}, which stops clients`));
}
