/** Proposes a share group's settlements, and retries those that Raft has no room for. */
import type { Rescheduling } from '../../broker/partition/shares/delay-block.ts';
import type { Settlement } from '../../broker/partition/shares/settlement.ts';
import { encodeShareCommand, type ShareChange } from '../../broker/partition/shares/share-command.ts';
import { awaitsAttempt, type MarkedLetter } from '../../broker/partition/shares/share-state.ts';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import type { Handling } from '../../kafka-protocol/jobs-api.ts';
import type { ShareHost } from './share-host.ts';

/** Keeps a command below the smallest limit on entries. */
const SETTLEMENTS_MAX = 500;
const RETRY_MS = 50;

type Proposal =
  | { readonly kind: 'settle'; readonly settlements: readonly Settlement[] }
  | { readonly kind: 'mark'; readonly how: Handling; readonly letters: readonly MarkedLetter[] }
  | ({ readonly kind: 'reschedule'; readonly logStartOffset: number } & Rescheduling);

export class ShareProposer {
  readonly #host: ShareHost;
  readonly #onApplied: (settlements: readonly Settlement[]) => void;
  readonly #refused = new Set<(errorCode: ErrorCode) => void>();
  /** The settlements of this turn. A fetch's acknowledgements and its new leases thus share an entry. */
  #next: { readonly settlements: Settlement[]; readonly result: Promise<ErrorCode> } | undefined;
  #allResults: Promise<ErrorCode> = Promise.resolve(ErrorCode.NONE);
  #inFlight = 0;
  #endingLocks = 0;
  #onDrained: (() => void) | undefined;
  #isClosed = false;

  constructor(host: ShareHost, onApplied: (settlements: readonly Settlement[]) => void) {
    this.#host = host;
    this.#onApplied = onApplied;
  }

  /** Raft has rejected a proposal, which waits to be made again. */
  get isRetrying(): boolean {
    return this.#refused.size > 0;
  }

  /** The locks whose end is not applied yet. The next leader could still inherit them. */
  get endingLocks(): number {
    return this.#endingLocks;
  }

  /** Fails only if the leadership ends or the group is reset. Some of the settlements may then have been applied. */
  settle(settlements: readonly Settlement[]): Promise<ErrorCode> {
    if (settlements.length === 0) return Promise.resolve(ErrorCode.NONE);
    if (this.#next === undefined) {
      const result = Promise.resolve().then(() => this.#proposeNext());
      this.#next = { settlements: [], result };
      this.#allResults = this.#allResults.then((errorCode) => errorCode || result);
    }
    for (const each of settlements) this.#next.settlements.push(each);
    this.#endingLocks += locksEndedBy(settlements);
    return this.#next.result;
  }

  /** Also fails, with OFFSET_OUT_OF_RANGE and without effect, if the log start moves meanwhile. */
  reschedule(change: Rescheduling): Promise<ErrorCode> {
    const { logStartOffset } = this.#host.log;
    return new Promise((done) => this.#propose({ kind: 'reschedule', logStartOffset, ...change }, done));
  }

  /** Also fails, without effect, if one of the letters can no longer be marked. */
  mark(how: Handling, letters: readonly MarkedLetter[], onApplied: () => void): Promise<ErrorCode> {
    return new Promise((resolve) =>
      this.#propose({ kind: 'mark', how, letters }, (errorCode) => {
        if (errorCode === ErrorCode.NONE && !this.#isClosed) onApplied();
        resolve(errorCode);
      }),
    );
  }

  /** After {@link close}, waits until no proposal can change the state any more in this term. */
  drained(): Promise<void> {
    return new Promise((resolve) => {
      if (this.#inFlight === 0) resolve();
      else this.#onDrained = resolve;
    });
  }

  /** Waits for all settlements so far. */
  settled(): Promise<ErrorCode> {
    return this.#allResults;
  }

  close(): void {
    this.#isClosed = true;
    for (const done of this.#refused) done(ErrorCode.NOT_LEADER_OR_FOLLOWER);
  }

  async #proposeNext(): Promise<ErrorCode> {
    const { settlements } = this.#next!;
    this.#next = undefined;
    const commands: Promise<ErrorCode>[] = [];
    for (let at = 0; at < settlements.length; at += SETTLEMENTS_MAX) {
      const some = settlements.slice(at, at + SETTLEMENTS_MAX);
      commands.push(new Promise((done) => this.#propose({ kind: 'settle', settlements: some }, done)));
    }
    return (await Promise.all(commands)).find((errorCode) => errorCode !== ErrorCode.NONE) ?? ErrorCode.NONE;
  }

  /** Raft calls back in each of its passes, and a rejected proposal would cause the next pass at once. */
  #whenRoomFor(bytes: number, retry: () => void): void {
    const { group } = this.#host.log;
    group.whenRoom(() => (this.#isClosed || group.hasRoomFor(bytes) ? retry() : this.#whenRoomFor(bytes, retry)));
  }

  #propose(proposal: Proposal, done: (errorCode: ErrorCode) => void): void {
    const { log, groupId, state, timers, stampMs, metadataIndex, isCurrent } = this.#host;
    if (this.#isClosed || !isCurrent()) return done(ErrorCode.NOT_LEADER_OR_FOLLOWER);
    const change: ShareChange = {
      groupId,
      epoch: state.epoch,
      atMs: stampMs(),
      metadataIndex: metadataIndex(),
      ...this.#storedForm(proposal),
    };
    this.#inFlight++;
    log.proposeShare(change, (outcome) => {
      if (--this.#inFlight === 0) this.#onDrained?.();
      this.#refused.delete(done);
      if (outcome.kind === 'applied') {
        if (proposal.kind === 'settle') this.#endingLocks -= locksEndedBy(proposal.settlements);
        if (!this.#isClosed && proposal.kind === 'settle') this.#onApplied(proposal.settlements);
        return done(outcome.result as ErrorCode);
      }
      if (outcome.kind === 'unknown' || this.#isClosed) return done(ErrorCode.NOT_LEADER_OR_FOLLOWER);
      this.#refused.add(done);
      const retry = (): void => this.#propose(proposal, done);
      if (outcome.reason === 'overloaded') this.#whenRoomFor(encodeShareCommand(change).length, retry);
      else timers.after(RETRY_MS, retry);
    });
  }

  #storedForm(proposal: Proposal): Proposal {
    if (proposal.kind !== 'settle') return proposal;
    return { kind: 'settle', settlements: proposal.settlements.map(storedForm) };
  }
}

/** The leader skips and archives records that nobody has locked, and gives them no deliveries. */
function locksEndedBy(settlements: readonly Settlement[]): number {
  let count = 0;
  for (const { from, to, outcome, deliveries } of settlements)
    if (outcome === 'returned' || (outcome !== 'leased' && deliveries > 0)) count += to - from;
  return count;
}

/** Only a dead letter needs the reason later. */
function storedForm(settlement: Settlement): Settlement {
  const { details } = settlement;
  return awaitsAttempt(settlement) ? { ...settlement, details: { ...details, reason: '' } } : settlement;
}
