import { expect, it, vi } from 'vitest';
import { PartitionFixture } from '../../../test/support/partition-fixture.ts';
import { decodePartitionState } from '../../broker/partition/partition-checkpoint.ts';
import { encodeExtensionHeader } from '../../broker/partition/partition-command.ts';
import type { PartitionLog } from '../../broker/partition/partition-log.ts';
import { encodeTransactionCommand } from '../transactions/transaction-command.ts';
import { TransactionExtension } from '../transactions/transaction-extension.ts';
import { decodeTransactionalIds } from '../transactions/transactional-id.ts';
import { BackupReplica } from './backup-replica.ts';

it('BackupReplica skips an unchanged state, and encodes a captured state as of the time of capture', async () => {
  const extension = new TransactionExtension();
  const fixture = new PartitionFixture({ extension: () => extension });
  const stateMachine = await fixture.start();
  const group = { stateMachine, readBarrier: (done: (isConfirmed: boolean) => void) => done(true) };
  const replica = new BackupReplica({ group } as unknown as PartitionLog, fixture.resources.budgets);
  const init = (transactionalId: string): void => {
    const command = encodeTransactionCommand({
      kind: 'init',
      transactionalId,
      identity: undefined,
      timeoutMs: 1_000,
      freshId: replica.index,
      timeMs: 1,
    });
    fixture.apply(Buffer.concat([encodeExtensionHeader(1), command]));
  };
  init('first');
  const snapshots = vi.spyOn(extension.state, 'snapshot');
  expect(await replica.capture(replica.index)).toBe('same');
  expect(snapshots).not.toHaveBeenCalled();

  const { state } = (await replica.capture(-1)) as { state: () => Promise<Uint8Array> };
  init('second');
  const ids = decodeTransactionalIds(decodePartitionState(await fixture.time.settle(state())).extension);
  expect(ids.map(({ transactionalId }) => transactionalId)).toEqual(['first']);
});
