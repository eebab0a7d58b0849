/**
 * Serves the transactional ids of one `__transaction_state` partition on its leader. Each change is durable before its
 * response, and is decided by the applied state alone (transaction-state.ts). A command that finds the previous
 * transaction still ending is retried for up to transaction.settle.wait.ms.
 */
import { clientName, type NamedClient } from '../../broker/limits/holders.ts';
import type { LimitMeter, Usage } from '../../broker/limits/limit-meter.ts';
import { RecentClients } from '../../broker/limits/recent-clients.ts';
import type { CommitVeto, TransactionIdentity } from '../../broker/partition/transaction.ts';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import type { Clock, Timers } from '../../std/environment.ts';
import { CommitHold } from './commit-hold.ts';
import type { MarkerSender } from './marker-sender.ts';
import { PartitionVerifier } from './partition-verifier.ts';
import { SettlementWaiters } from './settlement-waiters.ts';
import type { ProducerIdentity, TransactionPartition } from './transaction-command.ts';
import { TransactionEndings, type TransactionOutcomes } from './transaction-endings.ts';
import { TRANSACTIONAL_IDS_MAX, TRANSACTIONAL_IDS_RESERVE } from './transaction-limits.ts';
import {
  type NewProducerId,
  type NextCommand,
  type Proposed,
  TransactionLog,
  type TransactionReplicatedLog,
} from './transaction-log.ts';
import { isIn, type TransactionState } from './transaction-state.ts';
import { isEnding, isUnfinished, type TransactionalId } from './transactional-id.ts';

const UNUSED_FOR_ROOM_MS = 60 * 60_000;
const FORGOTTEN_AT_A_TIME_MAX = 1_000;

export interface TransactionConfig {
  /** transaction.max.timeout.ms */
  readonly timeoutMaxMs: number;
  /** transaction.settle.wait.ms */
  readonly settleWaitMs: number;
  /** transactional.id.expiration.ms */
  readonly idExpirationMs: number;
}

export interface TransactionShardOptions {
  readonly log: TransactionReplicatedLog;
  readonly state: TransactionState;
  readonly environment: { readonly clock: Clock; readonly timers: Timers };
  readonly config: TransactionConfig;
  readonly markers: Pick<MarkerSender, 'send'>;
  readonly outcomes: TransactionOutcomes;
  readonly idMeter?: Pick<LimitMeter, 'rejected' | 'evicted'>;
  readonly newProducerId: NewProducerId;
  /** An integer timestamp for commands. */
  readonly stampMs: () => number;
  /** The cluster time. Undefined while the brokers' clocks disagree. */
  readonly agreedMs: () => number | undefined;
}

interface TransactionRequest {
  readonly transactionalId: string;
  /** Whether the client has given up. Checked before each proposal, because a request can go stale while waiting. */
  isGone(): boolean;
}

export interface InitRequest extends TransactionRequest {
  /** Undefined for a new producer. */
  readonly identity: ProducerIdentity | undefined;
  readonly timeoutMs: number;
  readonly client?: NamedClient;
}

export interface JoinRequest extends TransactionRequest {
  readonly identity: ProducerIdentity;
  readonly partitions: readonly TransactionPartition[];
}

export interface EndRequest extends TransactionRequest {
  readonly identity: ProducerIdentity;
  readonly isCommitted: boolean;
  /** The response gives the client a new identity. */
  readonly isRenewing: boolean;
}

export interface TransactionResult {
  readonly errorCode: ErrorCode;
  /** On success, the identity that the client must use from now on. */
  readonly identity: ProducerIdentity;
}

/** Identifies a transaction in the cluster. */
export type TransactionKey = Pick<TransactionIdentity, 'producerId' | 'number'>;
/** `unknown`: the shard has no such unfinished transaction. `tooLate`: its producer ended it first. */
export type AbortOutcome = 'aborted' | 'tooLate' | 'unknown' | 'unavailable';

const NO_IDENTITY: ProducerIdentity = { producerId: -1, producerEpoch: -1 };

export class TransactionShard {
  readonly partitionAnswers: PartitionVerifier;
  readonly #options: TransactionShardOptions;
  readonly #log: TransactionLog;
  readonly #state: TransactionState;
  readonly #waiters: SettlementWaiters;
  readonly #hold: CommitHold;
  readonly #endings: TransactionEndings;
  /** By transactional id, a callback that fails the pending init of a new producer. */
  readonly #newcomers = new Map<string, () => void>();
  readonly #clients = new RecentClients<string>();
  #isForgetting = false;

  constructor(options: TransactionShardOptions) {
    const { timers } = options.environment;
    this.#options = options;
    this.#log = new TransactionLog(options.log, options.newProducerId);
    this.#state = options.state;
    this.#waiters = new SettlementWaiters(timers);
    this.#hold = new CommitHold(timers);
    this.partitionAnswers = new PartitionVerifier(this.#log, options.state, options.stampMs);
    this.#endings = new TransactionEndings({ ...options, timers, log: this.#log, waiters: this.#waiters });
  }

  /** To be called on every change of leadership or readiness of the partition. */
  leadershipChanged(): void {
    this.#log.leadershipChanged(
      () => {
        for (const known of this.#state.all()) this.#endings.follow(known, true);
        this.#waiters.releaseAll();
      },
      () => this.resign(),
    );
  }

  resign(): void {
    this.#endings.drop();
    this.#hold.drop();
    this.#waiters.releaseAll();
  }

  /** To be called whenever a command about a transactional id was applied. */
  applied(transactionalId: string): void {
    const known = this.#state.get(transactionalId);
    if (known !== undefined && this.availability() === ErrorCode.NONE) this.#endings.follow(known);
  }

  /** NONE if this broker may serve the shard's transactional ids. */
  availability(): ErrorCode {
    return this.#log.availability();
  }

  /** Assigns a producer's identity, after its predecessor's open transaction has ended. */
  init(request: InitRequest, done: (result: TransactionResult) => void): void {
    const { transactionalId, identity, timeoutMs } = request;
    let isOver = false;
    const finish = (result: TransactionResult): void => {
      if (isOver) return;
      isOver = true;
      if (this.#newcomers.get(transactionalId) === supersede) this.#newcomers.delete(transactionalId);
      done(result);
    };
    const supersede = (): void => finish(refusedWith(ErrorCode.CONCURRENT_TRANSACTIONS));
    if (identity === undefined) {
      // Otherwise a client's first request could fence its own retry.
      this.#newcomers.get(transactionalId)?.();
      this.#newcomers.set(transactionalId, supersede);
    }
    const isKnown = this.#state.get(transactionalId) !== undefined;
    if (!isKnown && !this.#hasRoomFor(request)) return finish(refusedWith(ErrorCode.COORDINATOR_NOT_AVAILABLE));
    const command: NextCommand = (freshId) => {
      if (isOver || request.isGone()) return undefined;
      return { kind: 'init', transactionalId, identity, timeoutMs, freshId, timeMs: this.#options.stampMs() };
    };
    this.#untilSettled(
      transactionalId,
      (written) => (isKnown ? this.#log.write(command, written) : this.#log.writeWithId(command, written)),
      (outcome) => finish(resultOf(outcome)),
    );
  }

  /** Adds partitions to a producer's transaction, and opens one if needed. */
  join({ isGone, ...join }: JoinRequest, done: (errorCode: ErrorCode) => void): void {
    const { transactionalId, identity, partitions } = join;
    const known = this.#state.get(transactionalId);
    if (partitions.length === 0 || (known !== undefined && isIn(known, identity, partitions))) {
      return this.#log.confirmed(done);
    }
    const command: NextCommand = () =>
      isGone() ? undefined : { kind: 'join', ...join, timeMs: this.#options.stampMs() };
    this.#untilSettled(
      transactionalId,
      (written) => this.#log.write(command, written),
      (outcome) => done(resultOf(outcome).errorCode),
    );
  }

  /** Decides a transaction. Responds when all partitions have the marker, or after transaction.settle.wait.ms. */
  end({ isGone, ...end }: EndRequest, done: (result: TransactionResult) => void): void {
    const { stampMs, config } = this.#options;
    const command: NextCommand = (freshId) =>
      isGone() ? undefined : { kind: 'end', ...end, freshId, timeMs: stampMs() };
    this.#untilSettled(
      end.transactionalId,
      (written) => (end.isCommitted ? this.#writeCommit(command, written) : this.#log.write(command, written)),
      (outcome) => {
        const known = this.#state.get(end.transactionalId);
        const isUnderWay = outcome.kind === 'done' && known?.number === outcome.number && isEnding(known);
        if (!isUnderWay || this.availability() !== ErrorCode.NONE) return done(resultOf(outcome));
        this.#waiters.wait(known.number, config.settleWaitMs, () => done(resultOf(outcome)));
      },
    );
  }

  /** Reports true once the transaction cannot commit any more, or has ended. */
  veto({ transactionalId, number }: CommitVeto, done: (isDurable: boolean) => void): void {
    if (this.availability() !== ErrorCode.NONE) return done(false);
    this.#log.write(
      () => ({ kind: 'veto', transactionalId, number }),
      ({ kind }) => done(kind === 'done'),
    );
  }

  /** Aborts a transaction for an operator. Responds like {@link end}. */
  forceAbort({ producerId, number }: TransactionKey, done: (outcome: AbortOutcome) => void): void {
    const decided = (transactionalId: string): void => {
      const known = this.#state.get(transactionalId);
      // Only `aborting` is proof: a producer's precautionary abort turns a committed id into `aborted`.
      if (known?.number !== number || known.status !== 'aborting') return done('tooLate');
      if (this.availability() !== ErrorCode.NONE) return done('aborted');
      this.#waiters.wait(number, this.#options.config.settleWaitMs, () => done('aborted'));
    };
    this.#log.confirmed((unavailable) => {
      if (unavailable !== ErrorCode.NONE) return done('unavailable');
      const known = this.unfinished().find(
        (each) => each.number === number && (each.marker ?? each.current).producerId === producerId,
      );
      if (known === undefined) return done('unknown');
      if (isEnding(known)) return decided(known.transactionalId);
      this.#endings.force(known, ({ kind }) =>
        kind === 'done' ? decided(known.transactionalId) : done('unavailable'),
      );
    });
  }

  /** See {@link CommitHold}. Reports false if this broker is not the coordinator. */
  holdCommits(name: string, limitMs: number, done: (isHeld: boolean) => void): void {
    if (this.availability() === ErrorCode.NONE) this.#hold.begin(name, limitMs, () => done(true));
    else done(false);
  }

  /** Reports true if neither this broker nor a successor has decided a commit since {@link holdCommits}. */
  releaseCommits(name: string, done: (wasHeld: boolean) => void): void {
    if (this.#hold.end(name)) this.#log.confirmed((unavailable) => done(unavailable === ErrorCode.NONE));
    else done(false);
  }

  /** Open and ending transactions. Empty unless this broker is the coordinator. */
  unfinished(): TransactionalId[] {
    return [...this.#endings.transactionalIds()].flatMap((transactionalId) => this.#state.get(transactionalId) ?? []);
  }

  /** A linearizable read of the applied state. */
  read(done: (errorCode: ErrorCode, state: TransactionState) => void): void {
    this.#log.confirmed((unavailable) => done(unavailable, this.#state));
  }

  /** Proposes the removal of ids idle for transactional.id.expiration.ms. `nowMs` must be the cluster time. */
  expire(nowMs: number): void {
    this.#forget(nowMs - this.#options.config.idExpirationMs, this.#state.size);
  }

  idUsage(): Usage {
    const used = this.#state.size;
    return { used, max: TRANSACTIONAL_IDS_MAX, heaviest: () => this.#clients.heaviest(used) };
  }

  #hasRoomFor({ transactionalId, client }: InitRequest): boolean {
    const excess = this.#state.size - TRANSACTIONAL_IDS_MAX;
    if (excess >= 0) this.#makeRoom();
    const hasRoom =
      excess < 0 || (excess < TRANSACTIONAL_IDS_RESERVE && client !== undefined && !this.#clients.isHeavy(client));
    if (!hasRoom) this.#options.idMeter?.rejected(client && clientName(client));
    else if (client !== undefined) this.#clients.add(transactionalId, client);
    return hasRoom;
  }

  #makeRoom(): void {
    const nowMs = this.#options.agreedMs();
    if (nowMs !== undefined) this.#forget(nowMs - UNUSED_FOR_ROOM_MS, FORGOTTEN_AT_A_TIME_MAX, this.#options.idMeter);
  }

  /** Removes up to `count` ids, least recently used first. */
  #forget(touchedMaxMs: number, count: number, meter?: Pick<LimitMeter, 'evicted'>): void {
    if (this.#isForgetting || this.availability() !== ErrorCode.NONE) return;
    const unused = [...this.#state.all()]
      .filter((each) => each.touchedMs <= touchedMaxMs && !isUnfinished(each))
      .sort((a, b) => a.touchedMs - b.touchedMs)
      .slice(0, FORGOTTEN_AT_A_TIME_MAX)
      .map(({ transactionalId, number }) => ({ transactionalId, number }));
    if (unused.length === 0) return;
    this.#isForgetting = true;
    this.#log.write(
      () => ({ kind: 'forget', unused, touchedMaxMs }),
      ({ kind }) => {
        this.#isForgetting = false;
        if (kind === 'done') meter?.evicted(unused.length);
        if (kind === 'done' && count > unused.length) this.#forget(touchedMaxMs, count - unused.length);
      },
    );
  }

  #writeCommit(command: NextCommand, written: (outcome: Proposed) => void): void {
    this.#hold.pass((decided) => {
      this.#log.write(command, (outcome) => {
        decided();
        written(outcome);
      });
    });
  }

  /** Writes a command, and retries once the previous transaction has settled. */
  #untilSettled(
    transactionalId: string,
    write: (written: (outcome: Proposed) => void) => void,
    done: (outcome: Proposed) => void,
  ): void {
    const { clock } = this.#options.environment;
    const endMs = clock.monotonicMs() + this.#options.config.settleWaitMs;
    const attempt = (): void => {
      const leftMs = endMs - clock.monotonicMs();
      const unavailable = this.availability();
      // This broker has just become the leader.
      if (unavailable === ErrorCode.COORDINATOR_LOAD_IN_PROGRESS && leftMs > 0) {
        return this.#waiters.wait(undefined, leftMs, attempt);
      }
      if (unavailable !== ErrorCode.NONE) return done({ kind: 'refused', errorCode: unavailable });
      write((outcome) => {
        const known = this.#state.get(transactionalId);
        const leftMs = endMs - clock.monotonicMs();
        if (outcome.kind !== 'unsettled' || leftMs <= 0) return done(outcome);
        if (known === undefined || !isEnding(known)) return attempt();
        this.#waiters.wait(known.number, leftMs, attempt);
      });
    };
    attempt();
  }
}

function refusedWith(errorCode: ErrorCode): TransactionResult {
  return { errorCode, identity: NO_IDENTITY };
}

function resultOf(outcome: Proposed): TransactionResult {
  if (outcome.kind === 'done') return { errorCode: ErrorCode.NONE, identity: outcome.identity };
  return refusedWith(outcome.kind === 'refused' ? outcome.errorCode : ErrorCode.CONCURRENT_TRANSACTIONS);
}
