/** States of transactional ids as Kafka's tools print them. */
import type { TransactionStatus } from '../transactional-id.ts';

export const STATE_NAMES: Readonly<Record<TransactionStatus, string>> = {
  empty: 'Empty',
  ongoing: 'Ongoing',
  committing: 'PrepareCommit',
  aborting: 'PrepareAbort',
  committed: 'CompleteCommit',
  aborted: 'CompleteAbort',
};
