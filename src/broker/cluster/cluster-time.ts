/**
 * What time it is, as far as a broker can tell: the clocks of the brokers that vote on metadata, as their heartbeats tell them, and its own.
 *
 * As long as a majority of them is right, a wrong clock neither deletes anything nor gives a record a time that will look old to the others. Nothing of this is remembered: a cluster that was off
 * for days knows the time as soon as its brokers hear each other.
 */
import type { RaftGroups } from '../../raft/raft-group.ts';
import { type BrokerId, METADATA_GROUP_ID } from '../../std/brands.ts';
import type { Clock } from '../../std/environment.ts';

/** Clocks that nobody sets drift apart; they still say what is days old. */
const AGREEMENT_SPREAD_MAX_MS = 30 * 60_000;
/** Further from the others, a clock gives no record its time. */
const OWN_CLOCK_OFF_MAX_MS = 60_000;
/** Several heartbeats: after a machine slept, the own clock has moved on and what was heard before has not. */
const DOUBT_MS = 1_000;

export interface ClusterTimeOptions {
  readonly brokerId: BrokerId;
  readonly raft: Pick<RaftGroups, 'get' | 'wallClockOf'>;
  readonly clock: Clock;
  /** The last time that the metadata group committed: it was at least that late once. */
  committedMs(): number | undefined;
  registeredBrokers(): Iterable<{ readonly brokerId: BrokerId }>;
}

export class ClusterTime {
  readonly #options: ClusterTimeOptions;
  #agreedAtMs: number;
  /** Since when, on the monotonic clock, a majority does not confirm the own clock. */
  #doubtedAtMs: number | undefined;

  constructor(options: ClusterTimeOptions) {
    this.#options = options;
    this.#agreedAtMs = options.clock.monotonicMs();
  }

  /** The median of the voters' clocks, if a majority of the voters is near it: the only time by which anything may be deleted. */
  agreedMs(): number | undefined {
    const clocks = this.#clocks().sort((a, b) => a - b);
    // The lower one of two in the middle: too late deletes nothing.
    const medianMs = clocks[Math.floor((clocks.length - 1) / 2)];
    if (medianMs === undefined || !this.#isConfirmed(medianMs, AGREEMENT_SPREAD_MAX_MS)) return undefined;
    this.#agreedAtMs = this.#options.clock.monotonicMs();
    return Math.floor(medianMs);
  }

  /** For how long there has been no agreement. */
  disagreementMs(): number {
    return this.agreedMs() === undefined ? this.#options.clock.monotonicMs() - this.#agreedAtMs : 0;
  }

  /** How far the own clock is ahead of the agreed time; undefined without one. */
  ownOffsetMs(): number | undefined {
    const agreedMs = this.agreedMs();
    return agreedMs === undefined ? undefined : this.#options.clock.wallMs() - agreedMs;
  }

  /** The voters' clocks by broker, for people. */
  offsetsSeconds(): Record<string, number | 'unknown'> {
    const ownMs = this.#options.clock.wallMs();
    const offsets = this.#clockSources().map(({ brokerId }) => {
      const clockMs = this.#clockOf(brokerId);
      return [brokerId, clockMs === undefined ? 'unknown' : Math.round((clockMs - ownMs) / 1000)];
    });
    return Object.fromEntries(offsets);
  }

  /**
   * What is written now carries this time: the own clock's, unless a majority contradicts it. Undefined for a moment after they began to differ: ask again. The others may be wrong only because they
   * were not heard since this machine slept.
   */
  stampMs(): number | undefined {
    const { clock } = this.#options;
    const ownMs = clock.wallMs();
    // Nearer to be trusted again than to be trusted still: a clock at the limit would be doubted again and again.
    const offMaxMs = this.#doubtedAtMs === undefined ? OWN_CLOCK_OFF_MAX_MS : OWN_CLOCK_OFF_MAX_MS / 2;
    if (this.#isConfirmed(ownMs, offMaxMs)) {
      this.#doubtedAtMs = undefined;
      return this.#notBehindCommitted(ownMs);
    }
    const nowMs = clock.monotonicMs();
    this.#doubtedAtMs ??= nowMs;
    if (nowMs - this.#doubtedAtMs < DOUBT_MS) return undefined;
    return this.#notBehindCommitted(this.agreedMs() ?? this.#latestMs());
  }

  /** As {@link stampMs}, for what cannot wait: rather too late than too early. */
  stampNowMs(): number {
    return this.stampMs() ?? this.#notBehindCommitted(this.#latestMs());
  }

  /** All clocks may begin behind, on machines that keep no time while they are off. */
  #notBehindCommitted(timeMs: number): number {
    const committedMs = this.#options.committedMs() ?? 0;
    return committedMs - timeMs > OWN_CLOCK_OFF_MAX_MS ? committedMs : timeMs;
  }

  /** A clock that is behind must not make anything look old as soon as the brokers agree; one that is ahead only keeps it longer. */
  #latestMs(): number {
    return Math.floor(Math.max(this.#options.clock.wallMs(), ...this.#clocks()));
  }

  #isConfirmed(timeMs: number, spreadMaxMs: number): boolean {
    const brokers = this.#clockSources();
    let near = 0;
    for (const { brokerId } of brokers) {
      const clockMs = this.#clockOf(brokerId);
      if (clockMs !== undefined && Math.abs(clockMs - timeMs) <= spreadMaxMs) near++;
    }
    return 2 * near > brokers.length;
  }

  #clocks(): number[] {
    return this.#clockSources()
      .map(({ brokerId }) => this.#clockOf(brokerId))
      .filter((clockMs) => clockMs !== undefined);
  }

  /** The brokers whose clocks count. */
  #clockSources(): readonly { readonly brokerId: BrokerId }[] {
    const voters = this.#options.raft.get(METADATA_GROUP_ID)?.membership.voters ?? [];
    if (voters.length !== 1) return voters;
    // A recovery leaves one voter for a while. Its clock alone must not expire the only copy of the records.
    const brokers = [...this.#options.registeredBrokers()];
    return brokers.length >= 3 ? brokers : voters;
  }

  #clockOf(broker: BrokerId): number | undefined {
    const { brokerId, raft, clock } = this.#options;
    return broker === brokerId ? clock.wallMs() : raft.wallClockOf(broker);
  }
}
