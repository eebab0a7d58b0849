/** Proposes a shard's commands, and allocates a new producer id for those that need one. */

import { CoordinatorLog, type ReplicatedLog } from '../../broker/coordinator/coordinator-log.ts';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { encodeTransactionCommand, type TransactionCommand } from './transaction-command.ts';
import type { TransactionOutcome } from './transaction-state.ts';

export interface TransactionReplicatedLog extends ReplicatedLog {
  readonly term: number;
}

export type NewProducerId = () => Promise<{ readonly errorCode: ErrorCode; readonly producerId: number }>;
/** The result of applying a command, or why it was not applied. */
export type Proposed = Exclude<TransactionOutcome, { kind: 'needsFreshId' }>;
/** Called right before each proposal. Returns undefined if the request has become stale while waiting. */
export type NextCommand = (freshId: number | undefined) => TransactionCommand | undefined;

export class TransactionLog extends CoordinatorLog {
  readonly #log: TransactionReplicatedLog;
  readonly #newProducerId: NewProducerId;

  constructor(log: TransactionReplicatedLog, newProducerId: NewProducerId) {
    super(log);
    this.#log = log;
    this.#newProducerId = newProducerId;
  }

  get term(): number {
    return this.#log.term;
  }

  /** Calls `command` again with a new producer id if applying it needs one. */
  write(command: NextCommand, done: (outcome: Proposed) => void): void {
    this.#write(command, undefined, done);
  }

  /** Allocates the id first, for a command that usually needs one. */
  writeWithId(command: NextCommand, done: (outcome: Proposed) => void): void {
    void this.#newProducerId().then(({ errorCode, producerId }) => {
      if (errorCode !== ErrorCode.NONE) done({ kind: 'refused', errorCode: ErrorCode.COORDINATOR_NOT_AVAILABLE });
      // Some clients send 0 for "no producer id".
      else if (producerId === 0) this.writeWithId(command, done);
      else this.#write(command, producerId, done);
    });
  }

  #write(command: NextCommand, freshId: number | undefined, done: (outcome: Proposed) => void): void {
    const next = command(freshId);
    if (next === undefined) return done({ kind: 'refused', errorCode: ErrorCode.CONCURRENT_TRANSACTIONS });
    this.propose<TransactionOutcome>(encodeTransactionCommand(next), ErrorCode.INVALID_REQUEST, (outcome) => {
      if (typeof outcome === 'number') done({ kind: 'refused', errorCode: outcome });
      else if (outcome.kind === 'needsFreshId') this.writeWithId(command, done);
      else done(outcome);
    });
  }
}
