/** The transaction coordinator's state on a `__transaction_state` partition. It writes no records: all that matters is in the partition's checkpoints and catch-ups. */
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
  /** Told after every command; must not propose anything before it returns. */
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
   * Nothing: restored partitions end what was open in them by themselves, and no producer of the lost cluster may go
   * on, whichever epoch it had got to. Its next InitProducerId gives it another producer id.
   */
  restoredState(): Uint8Array {
    return new Uint8Array(0);
  }
}
