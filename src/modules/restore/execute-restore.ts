import type { ChangeClient } from '../../broker/cluster/controller/change-client.ts';
import type { ChangeOf } from '../../broker/cluster/controller/metadata-change.ts';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';

const CHANGE_TIMEOUT_MS = 60_000;

/** Nothing was changed. */
export class RefusedError extends Error {
  override name = 'RefusedError';
}

/** Throws a {@link RefusedError} if the change is rejected, and another error if the outcome is unknown. */
export async function executeRestore(
  changes: ChangeClient,
  change: ChangeOf<'restoreCluster' | 'restoreTopic'>,
): Promise<void> {
  const executed = await changes.execute<typeof change.kind>(change, CHANGE_TIMEOUT_MS);
  if (executed.kind === 'timedOut') throw new Error(`${executed.reason}. It is safe to retry`);
  const { errorCode, errorMessage } = executed.result;
  if (errorCode !== ErrorCode.NONE) throw new RefusedError(errorMessage ?? 'The cluster rejected the restore');
}
