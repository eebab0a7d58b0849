/**
 * Compares this broker's delay with that of its peers. A broker that is much slower declares itself degraded, and hands
 * over each group that has a faster quorum. Slowness that all share changes nothing, because nobody could do better.
 * The broker compares the networks, and sets `fasterNetworks`.
 */
import type { BrokerId } from '../../../std/brands.ts';
import { isQuorum } from '../../core/quorum.ts';
import type { DegradedBy } from '../../raft-group.ts';
import type { DriverContext } from '../driver-context.ts';
import { LeadershipTransfer } from '../leadership-transfer.ts';
import type { Peer } from '../links/peer.ts';
import type { ReplicaView } from '../replica-view.ts';
import { DelayMeter, isMuchSlower, NEGLIGIBLE_MS } from './delay-meter.ts';

/** A broker stays degraded for this long after it was last slow. A relapse doubles that, as load may be the cause. */
const HOLD_MS_MIN = 15_000;
const HOLD_MS_MAX = 960_000;
const RELAPSE_WITHIN_MS = 300_000;
/** A broker is busy with its WAL after a start. That harms nobody while it leads nothing. */
const WARM_UP_MS = 10_000;
const BACKLOG_BYTES_MIN = 16 * 1024;
const PROBE_AFTER_IDLE_MS = 400;
/** A disk that is slower than this is logged, whatever the other disks do. */
const LOGGED_MS_MIN = 250;
const LOG_INTERVAL_MS = 60_000;

export class Degradation {
  readonly #context: DriverContext;
  readonly #meter: DelayMeter;
  #cause: DegradedBy | undefined;
  #untilMs = Number.NEGATIVE_INFINITY;
  #holdMs = HOLD_MS_MIN;
  #nextLogMs = 0;
  #warmAtMs: number | undefined;

  constructor(context: DriverContext) {
    this.#context = context;
    this.#meter = new DelayMeter(context.storage, context.config, context.clock.monotonicMs());
  }

  /** Undefined unless this broker is degraded. */
  get cause(): DegradedBy | undefined {
    return this.#cause;
  }

  get delayMs(): number {
    return this.#meter.recentMs;
  }

  /** Nothing was written lately, and there is no delay to keep track of. */
  get isIdle(): boolean {
    return this.#meter.idleMs >= PROBE_AFTER_IDLE_MS && !isMuchSlower(this.delayMs, 0);
  }

  /** Within a pass. It uses real time, because driver time hardly moves in a starved process. */
  tick(realMs: number, lateMs: number): void {
    this.#warmAtMs ??= realMs + WARM_UP_MS;
    const isWarmingUp = realMs < this.#warmAtMs && this.#context.metrics.leadershipsWon === 0;
    if (!this.#meter.observe(realMs, lateMs)) return;
    this.#context.metrics.slowDiskMs = this.#meter.slowDiskMs;
    const live = [...this.#context.peers.values()].filter((peer) => peer.live && peer.link !== undefined);
    const faster = live.filter((peer) => !peer.diskFull && this.#isOutpacedBy(peer));
    const outpaced = this.#groupsWithQuorumAmong(faster);
    const isOutpaced = outpaced.length > 0 || 2 * faster.length > live.length;
    if (isOutpaced && !(isWarmingUp && this.#meter.isStarved)) this.#degrade(realMs, faster);
    else if (this.#cause !== undefined && realMs >= this.#untilMs) this.#recover();
    for (const peer of live) this.#report(peer);
    for (const replica of outpaced) this.#handOver(replica, faster);
    this.#probe(live);
    this.#logSlowDisk(realMs);
  }

  #isOutpacedBy(peer: Peer): boolean {
    if (isMuchSlower(this.#meter.sustainedMs, peer.delayMs)) return true;
    // A peer with a slow disk would hand the leadership back.
    return this.#context.fasterNetworks.includes(peer.brokerId) && !isMuchSlower(peer.delayMs, this.delayMs);
  }

  #causeAgainst(faster: readonly Peer[]): DegradedBy {
    if (this.#meter.isStarved) return 'cpu';
    return faster.some(({ delayMs }) => isMuchSlower(this.#meter.sustainedMs, delayMs)) ? 'disk' : 'network';
  }

  #groupsWithQuorumAmong(peers: readonly Peer[]): ReplicaView[] {
    if (peers.length < 2) return [];
    return [...this.#context.replicas.values()].filter((replica) => {
      const isAmong = (broker: BrokerId | undefined): boolean =>
        peers.some((peer) => peer.brokerId === broker && !peer.exceptions.has(replica.groupId));
      return !replica.removed && isQuorum(replica.membership, (id) => isAmong(replica.brokerOf(id)));
    });
  }

  #handOver(replica: ReplicaView, faster: readonly Peer[]): void {
    if (replica.role !== 'leader' || replica.transfer !== undefined) return;
    const { nowMs, config } = this.#context;
    const successors = faster.filter(({ brokerId }) => replica.isKeepingUp(brokerId));
    const successor = successors[replica.groupId % successors.length];
    // Clients send a backlog to the next leader sooner than a slow network would.
    const hasBacklog = this.#cause === 'network' && replica.uncommittedBytes > BACKLOG_BYTES_MIN;
    // A transfer takes several turns of the event loop, and may need entries from the disk.
    if (this.#meter.isStarved || this.#meter.sustainedMs > config.flushWaitMaxMs || hasBacklog)
      replica.step({ kind: 'resign', nowMs });
    else if (successor !== undefined) LeadershipTransfer.start(this.#context, replica, successor.brokerId, () => {});
  }

  #degrade(realMs: number, faster: readonly Peer[]): void {
    if (this.#cause === undefined) {
      const { brokerId, metrics, log } = this.#context;
      const isRelapse = realMs < this.#untilMs + RELAPSE_WITHIN_MS;
      this.#holdMs = isRelapse ? Math.min(2 * this.#holdMs, HOLD_MS_MAX) : HOLD_MS_MIN;
      this.#cause = this.#causeAgainst(faster);
      metrics.degradations++;
      const problem = this.#cause === 'cpu' ? 'is starved of CPU' : `has a much slower ${this.#cause} than its peers`;
      log.warn(
        { event: 'broker-degraded', cause: this.#cause, delayMs: Math.round(this.delayMs) },
        `Broker ${brokerId} ${problem}, and hands over its leaderships and clients where others can do better`,
      );
    }
    this.#untilMs = realMs + this.#holdMs;
  }

  #recover(): void {
    const { brokerId, log } = this.#context;
    this.#cause = undefined;
    log.info({ event: 'broker-healthy' }, `Broker ${brokerId} keeps up with its peers again`);
  }

  /** Only changes that can affect a comparison are sent, so a healthy broker sends nothing. */
  #report(peer: Peer): void {
    const delayMs = this.delayMs < NEGLIGIBLE_MS ? 0 : Math.round(this.delayMs);
    const isDegraded = this.#cause !== undefined;
    const sent = peer.sentHealth;
    if (isDegraded === sent.isDegraded && Math.abs(delayMs - sent.delayMs) <= sent.delayMs / 8) return;
    peer.sentHealth = { kind: 'health', delayMs, isDegraded };
    this.#context.sendControl(peer, peer.sentHealth);
  }

  /** An idle disk keeps its last measurement, which must be fresh while it differs much from that of a peer. */
  #probe(live: readonly Peer[]): void {
    if (this.#meter.idleMs < PROBE_AFTER_IDLE_MS || this.#context.diskFull) return;
    const differs = ({ delayMs }: Peer): boolean =>
      isMuchSlower(delayMs, this.delayMs) || isMuchSlower(this.delayMs, delayMs);
    if (live.some(differs)) this.#context.storage.flushEmpty();
  }

  #logSlowDisk(realMs: number): void {
    if (this.#meter.sustainedMs < LOGGED_MS_MIN || realMs < this.#nextLogMs || this.#meter.isStarved) return;
    this.#nextLogMs = realMs + LOG_INTERVAL_MS;
    const { brokerId, log } = this.#context;
    const delayMs = Math.round(this.delayMs);
    log.warn({ event: 'disk-slow', delayMs }, `The disk of broker ${brokerId} is slow: writes wait ${delayMs} ms`);
  }
}
