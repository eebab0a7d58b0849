/**
 * Derives the time from the metadata voters' wall clocks, which their heartbeats carry.
 *
 * While a majority is right, a wrong clock can neither delete data nor backdate records. Agreement needs no stored
 * state, so a cluster that was down for days knows the time as soon as its brokers connect.
 */
import type { RaftGroups } from '../../../raft/raft-group.ts';
import { type BrokerId, METADATA_GROUP_ID } from '../../../std/brands.ts';
import type { Clock } from '../../../std/environment.ts';

/** Generous, because unsynchronized clocks drift but are still good enough for retention. */
const AGREEMENT_SPREAD_MAX_MS = 30 * 60_000;
/** A clock with more skew than this is not used for timestamps. */
const OWN_CLOCK_OFF_MAX_MS = 60_000;
/** Several heartbeats. After a suspend, the local clock is right and the last heartbeats are stale. */
const DOUBT_MS = 1_000;
/** Running brokers would have connected within this time. */
const ALONE_MS = 10_000;

export interface ClusterTimeOptions {
  readonly brokerId: BrokerId;
  readonly raft: Pick<RaftGroups, 'get' | 'wallClockOf'>;
  readonly clock: Clock;
  /** The last committed cluster time, a lower bound. */
  committedMs(): number | undefined;
  registeredBrokers(): Iterable<{ readonly brokerId: BrokerId }>;
}

export class ClusterTime {
  readonly #options: ClusterTimeOptions;
  #agreedAtMs: number;
  /** The monotonic time since which no majority has confirmed the local clock. */
  #doubtedAtMs: number | undefined;

  constructor(options: ClusterTimeOptions) {
    this.#options = options;
    this.#agreedAtMs = options.clock.monotonicMs();
  }

  /** The median of the voters' clocks, if a majority is near it. Time-based deletion must use only this. */
  agreedMs(): number | undefined {
    const clocks = this.#clocks().sort((a, b) => a - b);
    // Use the lower median: deleting late is harmless.
    const medianMs = clocks[Math.floor((clocks.length - 1) / 2)];
    if (medianMs === undefined || !this.#isConfirmed(medianMs, AGREEMENT_SPREAD_MAX_MS)) return undefined;
    this.#agreedAtMs = this.#options.clock.monotonicMs();
    return Math.floor(medianMs);
  }

  /**
   * The time by which delayed jobs are due. It has been reached even if one clock is wrong, and never pauses for long.
   * It is -Infinity while this broker has only its own clock, unless a recovery has left it alone.
   */
  jobClockMs(): number {
    const agreedMs = this.agreedMs();
    if (agreedMs !== undefined) return agreedMs;
    const clocks = this.#clocks();
    const { brokerId, raft } = this.#options;
    const voters = raft.get(METADATA_GROUP_ID)?.membership.voters ?? [];
    const isAlone = voters.length === 1 && voters[0]!.brokerId === brokerId && this.disagreementMs() > ALONE_MS;
    return clocks.length >= (isAlone ? 1 : 2) ? Math.floor(Math.min(...clocks)) : Number.NEGATIVE_INFINITY;
  }

  /** For how long there has been no agreement. */
  disagreementMs(): number {
    return this.agreedMs() === undefined ? this.#options.clock.monotonicMs() - this.#agreedAtMs : 0;
  }

  /** How far the local clock is ahead of the agreed time, if there is one. */
  ownOffsetMs(): number | undefined {
    const agreedMs = this.agreedMs();
    return agreedMs === undefined ? undefined : this.#options.clock.wallMs() - agreedMs;
  }

  /** Each voter's clock relative to the local one, for log messages. */
  offsetsSeconds(): Record<string, number | 'unknown'> {
    const ownMs = this.#options.clock.wallMs();
    const offsets = this.#clockSources().map(({ brokerId }) => {
      const clockMs = this.#clockOf(brokerId);
      return [brokerId, clockMs === undefined ? 'unknown' : Math.round((clockMs - ownMs) / 1000)];
    });
    return Object.fromEntries(offsets);
  }

  /**
   * The timestamp for writes: the local clock, unless a majority contradicts it. Undefined for DOUBT_MS after they
   * start to differ, because the heartbeats may just be stale. The caller must then retry.
   */
  stampMs(): number | undefined {
    const { clock } = this.#options;
    const ownMs = clock.wallMs();
    // Hysteresis, so that a clock near the limit does not flap.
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

  /** Like {@link stampMs}, for callers that cannot wait. Errs toward a later time. */
  stampNowMs(): number {
    return this.stampMs() ?? this.#notBehindCommitted(this.#latestMs());
  }

  /** All clocks may restart too early on machines without a real-time clock. */
  #notBehindCommitted(timeMs: number): number {
    const committedMs = this.#options.committedMs() ?? 0;
    return committedMs - timeMs > OWN_CLOCK_OFF_MAX_MS ? committedMs : timeMs;
  }

  /** A timestamp that is too early could expire a record at once. One that is too late only keeps it longer. */
  #latestMs(): number {
    // A partition can have a quorum without any voter.
    const others = Array.from(this.#options.registeredBrokers(), ({ brokerId }) => this.#clockOf(brokerId) ?? 0);
    return Math.floor(Math.max(this.#options.clock.wallMs(), ...this.#clocks(), ...others));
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
