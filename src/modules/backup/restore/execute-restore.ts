import type { RestoredSchemas } from '../../../admin-api/restore.ts';
import type { ChangeClient } from '../../../broker/cluster/controller/change-client.ts';
import type { ChangeOf } from '../../../broker/cluster/controller/metadata-change.ts';
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import { sleep } from '../../../std/sleep.ts';
import type { RestoreParts } from './restore-parts.ts';
import type { TopicSchemas } from './topic-schemas.ts';

const CHANGE_TIMEOUT_MS = 60_000;
/** A broker that pauses or restarts is back within this time. */
const OFFLINE_WAIT_MS = 15_000;
const OFFLINE_POLL_MS = 1_000;

/** No topic was created. */
export class RefusedError extends Error {
  override name = 'RefusedError';
  readonly errorCode: ErrorCode | undefined;

  constructor(message: string, errorCode?: ErrorCode) {
    super(message);
    this.errorCode = errorCode;
  }
}

/**
 * Waits a while for offline brokers that the restore needs. Throws a {@link RefusedError} if the change is rejected,
 * and another error if the outcome is unknown.
 */
export async function executeRestore(
  { controller, environment }: Pick<RestoreParts, 'controller' | 'environment'>,
  change: ChangeOf<'restoreCluster' | 'restoreTopic'>,
): Promise<void> {
  const { clock, timers } = environment;
  const endMs = clock.monotonicMs() + OFFLINE_WAIT_MS;
  for (;;) {
    const executed = await controller.changes.execute<typeof change.kind>(change, CHANGE_TIMEOUT_MS);
    if (executed.kind === 'timedOut') throw new Error(`${executed.reason}. It is safe to retry`);
    const { errorCode, errorMessage } = executed.result;
    if (errorCode === ErrorCode.NONE) return;
    if (errorCode !== ErrorCode.BROKER_NOT_AVAILABLE || clock.monotonicMs() >= endMs) {
      throw new RefusedError(errorMessage ?? 'The cluster rejected the restore', errorCode);
    }
    await sleep(timers, OFFLINE_POLL_MS);
  }
}

/** A registry that rejects the schemas, for example because it is full, does not hold up the topic's records. */
export async function importSchemas(
  changes: ChangeClient,
  { request, subjects, leftOut }: TopicSchemas,
  isDryRun: boolean,
): Promise<RestoredSchemas> {
  if (subjects.length + leftOut.length === 0) return { subjects, leftOut };
  const change = { kind: 'changeSchemas', request: { ...request, isDryRun }, isRestore: true } as const;
  const executed = await changes.execute<'changeSchemas'>(change, CHANGE_TIMEOUT_MS);
  if (executed.kind === 'timedOut' || executed.result.kind === 'conflict') {
    throw new RefusedError("The controller did not confirm the import of the topic's schemas. It is safe to retry");
  }
  if (executed.result.kind === 'done') return { subjects, leftOut };
  const reason = executed.result.message;
  return { subjects: [], leftOut: [...leftOut, ...request.versions.map(({ id }) => ({ id, reason }))] };
}
