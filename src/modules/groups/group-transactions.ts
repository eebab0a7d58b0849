/** Writes group commands as part of a producer's transaction. */

import type { Partition } from '../../broker/partition/partition.ts';
import type { TransactionalResult } from '../../broker/partition/partition-state-machine.ts';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import type { ProducerTransaction } from './group-requests.ts';

export class GroupTransactions {
  readonly #log: Pick<Partition, 'findTransaction' | 'proposeTransactionalExtension'>;

  constructor(log: Pick<Partition, 'findTransaction' | 'proposeTransactionalExtension'>) {
    this.#log = log;
  }

  /** Calls `done` with the result of applying the command, or with the reason why it was not written. */
  write(producer: ProducerTransaction, command: Uint8Array, done: (errorCode: ErrorCode) => void): void {
    this.#log.findTransaction({ ...producer, sizeBytes: command.length }, (found) => {
      if (found.kind === 'refused') return done(coordinatorCode(found.errorCode));
      const { producerId, producerEpoch } = producer;
      const transaction = { producerId, producerEpoch, number: found.number };
      this.#log.proposeTransactionalExtension(transaction, [command], (outcome) => {
        if (outcome.kind === 'refused' && outcome.reason === 'tooLarge')
          return done(ErrorCode.INVALID_COMMIT_OFFSET_SIZE);
        if (outcome.kind !== 'applied') return done(ErrorCode.NOT_COORDINATOR);
        const { errorCode, result } = outcome.result as TransactionalResult;
        done(errorCode === ErrorCode.NONE ? (result as ErrorCode) : errorCode);
      });
    });
  }
}

/** Maps Produce error codes to those that a coordinator's clients expect. */
function coordinatorCode(errorCode: ErrorCode): ErrorCode {
  switch (errorCode) {
    case ErrorCode.NOT_LEADER_OR_FOLLOWER:
      return ErrorCode.NOT_COORDINATOR;
    case ErrorCode.NOT_ENOUGH_REPLICAS:
      return ErrorCode.COORDINATOR_LOAD_IN_PROGRESS;
    case ErrorCode.PRODUCER_FENCED:
      return ErrorCode.INVALID_PRODUCER_EPOCH;
    default:
      return errorCode;
  }
}
