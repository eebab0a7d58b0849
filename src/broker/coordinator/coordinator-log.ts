/**
 * A coordinator's log. A command is durable before its response, and a quorum confirms that a read is current.
 * Speaks Kafka's error codes for coordinators.
 */
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import type { ProposalOutcome } from '../../raft/raft-group.ts';
import type { Partition } from '../partition/partition.ts';

/** The partition of an internal topic that a coordinator lives on. */
export interface ReplicatedLog {
  readonly isLeader: boolean;
  readonly isReady: boolean;
  propose(command: Uint8Array, done: (outcome: ProposalOutcome) => void): void;
  readBarrier(done: (confirmed: boolean) => void): void;
}

export function replicatedLog(partition: Partition): ReplicatedLog & { readonly term: number } {
  return {
    get isLeader() {
      return partition.isLeader;
    },
    get isReady() {
      return partition.isReady;
    },
    get term() {
      return partition.group.currentTerm;
    },
    propose: (command, done) => partition.proposeExtension([command], done),
    readBarrier: (done) => partition.group.readBarrier(done),
  };
}

export class CoordinatorLog {
  readonly #log: ReplicatedLog;
  #isLoaded = false;

  constructor(log: ReplicatedLog) {
    this.#log = log;
  }

  /**
   * Call it on every change of leadership or readiness. `loaded` runs when this broker becomes the coordinator and has
   * applied the state of its predecessors. `lost` runs when that ends, and all waiting requests must then be
   * answered with NOT_COORDINATOR.
   */
  leadershipChanged(loaded: () => void, lost: () => void): void {
    if (this.#log.isReady === this.#isLoaded) return;
    this.#isLoaded = this.#log.isReady;
    if (this.#isLoaded) loaded();
    else lost();
  }

  /** NONE if this broker may answer. */
  availability(): ErrorCode {
    if (!this.#log.isLeader) return ErrorCode.NOT_COORDINATOR;
    return this.#isLoaded && this.#log.isReady ? ErrorCode.NONE : ErrorCode.COORDINATOR_LOAD_IN_PROGRESS;
  }

  /**
   * Calls back with the result of apply, or an error. `tooLarge` is the non-retriable code for an oversized command.
   */
  propose<Result = ErrorCode>(
    command: Uint8Array,
    tooLarge: ErrorCode,
    done: (result: Result | ErrorCode) => void,
  ): void {
    this.#log.propose(command, (outcome) => {
      switch (outcome.kind) {
        case 'applied':
          return done(outcome.result as Result);
        case 'refused':
          if (outcome.reason === 'tooLarge') return done(tooLarge);
          return done(outcome.reason === 'notLeader' ? ErrorCode.NOT_COORDINATOR : ErrorCode.COORDINATOR_NOT_AVAILABLE);
        case 'unknown':
          // May yet become durable; the client asks the next coordinator and learns there.
          return done(ErrorCode.NOT_COORDINATOR);
      }
    });
  }

  /** Calls back with NONE once a quorum confirmed that nobody else coordinates: what is read then is not old. */
  confirmed(done: (unavailable: ErrorCode) => void): void {
    const unavailable = this.availability();
    if (unavailable !== ErrorCode.NONE) return done(unavailable);
    this.#log.readBarrier((confirmed) => done(confirmed ? this.availability() : ErrorCode.NOT_COORDINATOR));
  }
}
