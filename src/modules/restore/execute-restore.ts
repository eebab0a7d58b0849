import type { ChangeClient } from '../../broker/cluster/change-client.ts';
import type { ChangeOf } from '../../broker/cluster/metadata-change.ts';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';

const CHANGE_TIMEOUT_MS = 60_000;

/** Nothing was changed. */
export class RefusedError extends Error {
  override name = 'RefusedError';
}

/** Rejects with a {@link RefusedError} if the metadata does not take it, and with another one if that is not known. */
export async function executeRestore(
  changes: ChangeClient,
  change: ChangeOf<'restoreCluster' | 'restoreTopic'>,
): Promise<void> {
  const executed = await changes.execute<typeof change.kind>(change, CHANGE_TIMEOUT_MS);
  if (executed.kind === 'timedOut') throw new Error(`${executed.reason}. Ask again: nothing is done twice`);
  const { errorCode, errorMessage } = executed.result;
  if (errorCode !== ErrorCode.NONE) throw new RefusedError(errorMessage ?? 'The cluster refuses the backup');
}
