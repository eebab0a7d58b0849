/**
 * The transaction coordinator's state on a `__transaction_state` partition. It writes no records: the state is in the
 * partition's checkpoints and snapshot transfers.
 */
import type {
  ExtensionContext,
  ExtensionEffects,
  PartitionExtension,
} from '../../broker/partition/partition-extension.ts';
import { decodeTransactionCommand } from './transaction-command.ts';
import { TransactionState } from './transaction-state.ts';
import { decodeTransactionalIds, encodeTransactionalIds, transactionalIdPieces } from './transactional-id.ts';

export class TransactionExtension implements PartitionExtension {
  readonly state = new TransactionState();
  /** Called after each command for a transactional id. Must not propose synchronously. */
  onApplied: (transactionalId: string) => void = () => undefined;

  apply(bytes: Uint8Array, { index }: ExtensionContext): ExtensionEffects {
    const command = decodeTransactionCommand(bytes);
    const result = this.state.apply(command, index);
    if ('transactionalId' in command) this.onApplied(command.transactionalId);
    return { result };
  }

  encodeState(): Uint8Array {
    return encodeTransactionalIds(this.state.snapshot());
  }

  freezeState(): Iterable<Uint8Array> {
    return transactionalIdPieces(this.state.snapshot());
  }

  restoreState(bytes: Uint8Array): void {
    this.state.restore(bytes.length === 0 ? [] : decodeTransactionalIds(bytes));
  }

  /**
   * A restore starts empty. Partitions end their open transactions themselves, and no producer of the lost cluster may
   * continue, whatever its epoch. Its next InitProducerId gives it a new producer id.
   */
  restoredState(): Uint8Array {
    return new Uint8Array(0);
  }
}
