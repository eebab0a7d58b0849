/**
 * Decides when each peer is due a heartbeat. Elections and quorums depend only on the peers that vote in a group with
 * this broker. The others get one heartbeat per liveness timeout, because the number of pairs grows with the square of
 * the cluster. They are told so first, and extend their timeout by as much.
 */
import type { BrokerId } from '../../../std/brands.ts';
import { allVoters, isVoter } from '../../core/membership.ts';
import type { DriverContext } from '../driver-context.ts';
import type { Peer } from '../links/peer.ts';

const CLOCK_JUMP_MS = 1_000;

export class HeartbeatSchedule {
  readonly #context: DriverContext;
  /** Undefined after a change, until the next beat. */
  #fellowVoters: ReadonlySet<BrokerId> | undefined;
  #beats = 0;
  #nextMs = 0;
  #wallOffsetMs = 0;

  constructor(context: DriverContext) {
    this.#context = context;
  }

  get nextMs(): number {
    return this.#nextMs;
  }

  /** A replica was started or removed, or its membership changed. */
  votersChanged(): void {
    this.#fellowVoters = undefined;
  }

  /** After driver time moved. */
  tick(): void {
    const { nowMs, config, peers } = this.#context;
    if (nowMs < this.#nextMs) return;
    this.#nextMs = nowMs + this.#untilNextBeatMs();
    const skippedBeats = Math.max(0, Math.floor(config.livenessTimeoutMs / config.heartbeatIntervalMs) - 1);
    const isForAll = this.#hasClockJumped() || ++this.#beats % (skippedBeats + 1) === 0;
    for (const peer of peers.values()) {
      if (peer.link === undefined) continue;
      const delayMs = this.#mayWait(peer) ? skippedBeats * config.heartbeatIntervalMs : 0;
      const isChanged = delayMs !== peer.sentDelayMs;
      if (isChanged) this.#context.sendControl(peer, { kind: 'heartbeatDelay', delayMs });
      peer.sentDelayMs = delayMs;
      peer.heartbeatDue ||= delayMs === 0 || isForAll || isChanged;
    }
  }

  /**
   * Brokers beat together if their clocks agree, so that an idle one sends and receives in one burst. The wall clock
   * can only shorten an interval, by a quarter at most.
   */
  #untilNextBeatMs(): number {
    const { clock, config } = this.#context;
    const intervalMs = config.heartbeatIntervalMs;
    const lateMs = Math.abs(clock.wallMs()) % intervalMs;
    return lateMs > intervalMs * 0.9 ? intervalMs : intervalMs - Math.min(lateMs, intervalMs / 4);
  }

  /** Heartbeats carry the wall clock, and peers extrapolate from the last one. */
  #hasClockJumped(): boolean {
    const { clock } = this.#context;
    const beforeMs = this.#wallOffsetMs;
    this.#wallOffsetMs = clock.wallMs() - clock.monotonicMs();
    return Math.abs(this.#wallOffsetMs - beforeMs) > CLOCK_JUMP_MS;
  }

  #mayWait({ brokerId, link }: Peer): boolean {
    if (link === undefined) return false;
    this.#fellowVoters ??= this.#findFellowVoters();
    return !this.#fellowVoters.has(brokerId);
  }

  #findFellowVoters(): Set<BrokerId> {
    const brokers = new Set<BrokerId>();
    for (const { membership, replicaId, role } of this.#context.replicas.values()) {
      // A leader that removes itself still needs the voters until the change commits.
      if (role !== 'leader' && !isVoter(membership, replicaId)) continue;
      for (const { brokerId } of allVoters(membership)) brokers.add(brokerId);
    }
    return brokers;
  }
}
