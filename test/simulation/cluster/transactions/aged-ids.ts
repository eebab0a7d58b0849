import type { PartitionStateMachine } from '../../../../src/broker/partition/partition-state-machine.ts';
import { TransactionExtension } from '../../../../src/modules/transactions/transaction-extension.ts';
import { LAST_EPOCH } from '../../../../src/modules/transactions/transaction-state.ts';

/** Transactional ids with this prefix run out of epochs early. */
export const AGED = 'aged-';

/** Makes a replica skip most epochs of such ids when a new producer starts. No run is long enough to use them up. */
export function ageTransactionalIds({ extension }: PartitionStateMachine): void {
  if (!(extension instanceof TransactionExtension)) return;
  const { state } = extension;
  const apply = state.apply.bind(state);
  state.apply = (command, index) => {
    const outcome = apply(command, index);
    const isMeant =
      command.kind === 'init' && command.identity === undefined && command.transactionalId.startsWith(AGED);
    if (!isMeant || outcome.kind !== 'done') return outcome;
    const current = { ...outcome.identity, producerEpoch: Math.max(outcome.identity.producerEpoch, LAST_EPOCH - 2) };
    state.restore(
      state.snapshot().map((each) => (each.transactionalId === command.transactionalId ? { ...each, current } : each)),
    );
    return { ...outcome, identity: current };
  };
}
