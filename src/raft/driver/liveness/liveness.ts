/**
 * Detects live and dead peers, and sends heartbeats and their acknowledgements. One heartbeat per peer covers all
 * groups. leading.ts and following.ts handle the consequences for the groups.
 */
import type { BrokerId } from '../../../std/brands.ts';
import type { LivenessListener } from '../../raft-group.ts';
import { CHANNEL, type Channel, type LinkDownReason, type LinkInfo } from '../../transport.ts';
import type { DriverContext } from '../driver-context.ts';
import { messageSizes } from '../links/message-parts.ts';
import type { Peer } from '../links/peer.ts';
import { type Heartbeat, startPeerMessage } from '../links/peer-codec.ts';
import { isMuchSlower } from '../slow-brokers/delay-meter.ts';
import type { Following } from './following.ts';
import type { LeaderTable } from './leader-table.ts';
import type { LeadershipList } from './leadership-list.ts';
import type { Leading } from './leading.ts';

/** A link is closed after this many liveness timeouts of silence, in case only the connection is dead. */
const SILENT_LINK_TIMEOUTS = 5;
/** A link closes sooner if the peer is heard but acknowledges nothing: it looks healthy, yet requests to it vanish. */
const ONE_WAY_LINK_TIMEOUTS = 1.5;
/**
 * These channels have their own connections and may be idle for hours. Heartbeats would not reveal that one is stuck,
 * for example on a corrupt length or a window that never reopens. So they carry periodic empty messages, and silence on
 * one closes the link.
 */
const QUIET_CHANNELS = [CHANNEL.append, CHANNEL.bulk, CHANNEL.forward] as const;
const PROBES_PER_SILENCE = 4;

export class Liveness {
  readonly changedAtMs = new Map<BrokerId, number>();
  readonly #context: DriverContext;
  readonly #list: LeadershipList;
  readonly #leading: Leading;
  readonly #following: Following;
  readonly #table: LeaderTable;
  readonly #listeners: LivenessListener[] = [];
  readonly #stallListeners: (() => void)[] = [];
  #nextProbeMs = Number.NEGATIVE_INFINITY;
  #ownDiskStalled = false;

  constructor(
    context: DriverContext,
    list: LeadershipList,
    leading: Leading,
    following: Following,
    table: LeaderTable,
  ) {
    this.#context = context;
    this.#list = list;
    this.#leading = leading;
    this.#following = following;
    this.#table = table;
  }

  onChanged(listener: LivenessListener): void {
    this.#listeners.push(listener);
  }

  onStalled(listener: () => void): void {
    this.#stallListeners.push(listener);
  }

  get ownDiskStalled(): boolean {
    return this.#ownDiskStalled;
  }

  linkUp(peer: Peer, link: LinkInfo): void {
    this.#context.metrics.linksUp++;
    peer.resetLink();
    peer.link = link;
    peer.isDown = false;
    peer.clientAddresses = link.clientAddresses;
    peer.heardDelayMs = 0;
    peer.sizes = messageSizes(this.#context);
    peer.lastHeardMs = this.#context.nowMs;
    peer.channelHeardMs.fill(this.#context.nowMs);
    if (link.session !== peer.session) {
      peer.session = link.session;
      peer.stalled = false;
      peer.flushWaitMs = 0;
      this.#following.forgetList(peer);
    }
    peer.starts.linkUp(link, this.#context.nowMs);
    peer.heartbeatDue = true;
    if (!peer.live) {
      peer.live = true;
      this.#changed(peer);
    }
    this.#table.touchPeer(peer);
    this.#leading.linkUp(peer);
    this.#leading.peerChanged(peer);
  }

  linkDown(peer: Peer, reason: LinkDownReason): void {
    peer.isDown = reason === 'refused';
    if (peer.link !== undefined) {
      this.#context.metrics.linksLost++;
      peer.link = undefined;
      peer.resetLink();
      this.#table.touchPeer(peer);
    }
    // A broken connection may come back, but a refused one means that the process and its leaderships are gone.
    if (reason === 'refused') {
      this.#died(peer);
      this.#following.forgetList(peer);
    }
  }

  /** Any valid message is a sign of life. */
  heard(peer: Peer, channel: Channel): void {
    peer.lastHeardMs = this.#context.nowMs;
    peer.channelHeardMs[channel] = this.#context.nowMs;
    if (peer.live || peer.link === undefined) return;
    peer.live = true;
    this.#following.peerBack(peer);
    this.#leading.peerChanged(peer);
    this.#changed(peer);
  }

  heartbeat(peer: Peer, heartbeat: Heartbeat): void {
    this.#awaitAcknowledgement(peer);
    peer.wallMs = heartbeat.wallMs;
    // Not driver time, which stands still while the process does.
    peer.wallHeardMs = this.#context.clock.monotonicMs();
    this.#following.heard(peer, heartbeat);
    if (heartbeat.diskFull !== peer.diskFull) this.#spaceChanged(peer, heartbeat.diskFull);
    const { config, delayMs } = this.#context;
    peer.flushWaitMs = heartbeat.flushWaitMs;
    const stalled = peer.flushWaitMs > config.flushWaitMaxMs && isMuchSlower(peer.flushWaitMs, delayMs);
    if (stalled === peer.stalled) return;
    peer.stalled = stalled;
    this.#leading.peerChanged(peer);
    if (stalled) for (const listener of this.#stallListeners) listener();
  }

  /** A starved peer is as late in reading as in sending, so the lateness of its heartbeats does not count. */
  #awaitAcknowledgement(peer: Peer): void {
    const { clock, config } = this.#context;
    const passedMs = Math.min(clock.monotonicMs() - peer.wallHeardMs, config.heartbeatIntervalMs + peer.heardDelayMs);
    peer.unacknowledgedMs = peer.unacknowledgedMs === undefined ? 0 : peer.unacknowledgedMs + passedMs;
  }

  #spaceChanged(peer: Peer, isFull: boolean): void {
    peer.diskFull = isFull;
    const { brokerId } = peer;
    this.#context.log.warn(
      { peer: brokerId },
      isFull
        ? `The disk of broker ${brokerId} is full: it receives no records, and partitions that need it for a quorum reject writes`
        : `The disk of broker ${brokerId} has space again`,
    );
    this.#leading.peerChanged(peer);
  }

  /** Whether a peer that stays silent counts as dead within this time. */
  mayTimeOut(withinMs: number): boolean {
    const { nowMs, config, peers } = this.#context;
    for (const { live, lastHeardMs, heardDelayMs } of peers.values()) {
      if (live && nowMs + withinMs > lastHeardMs + heardDelayMs + config.livenessTimeoutMs) return true;
    }
    return false;
  }

  /** After driver time moved. */
  tick(realMs: number): void {
    const { nowMs, config, storage, transport, metrics } = this.#context;
    for (const peer of this.#context.peers.values()) {
      const silentMs = nowMs - peer.lastHeardMs - peer.heardDelayMs;
      if (peer.live && silentMs > config.livenessTimeoutMs) {
        this.#died(peer);
        this.#following.peerLost(peer);
      }
      if (peer.link !== undefined && silentMs > SILENT_LINK_TIMEOUTS * config.livenessTimeoutMs) {
        peer.lastHeardMs = nowMs;
        transport.reset(peer.brokerId, 'The link has gone silent');
      } else if (peer.link !== undefined) this.#checkChannels(peer);
    }
    const stalled = storage.oldestFlushWaitMs() > config.flushWaitMaxMs;
    if (stalled !== this.#ownDiskStalled) {
      this.#ownDiskStalled = stalled;
      if (stalled) metrics.diskStalls++;
    }
    // Driver time crawls in a starved process, while its peers count the silence at full speed.
    if (realMs < this.#nextProbeMs) return;
    this.#nextProbeMs = realMs + config.channelSilenceMaxMs / PROBES_PER_SILENCE;
    for (const peer of this.#context.peers.values()) {
      if (peer.link === undefined) continue;
      // A full channel needs no probe: either its data arrives, or the peer notices the silence.
      for (const channel of QUIET_CHANNELS) transport.send(peer.brokerId, channel, startPeerMessage().finish());
    }
  }

  #checkChannels(peer: Peer): void {
    const { nowMs, config } = this.#context;
    const unacknowledgedMs = (peer.unacknowledgedMs ?? 0) - Math.max(peer.sentDelayMs, peer.heardDelayMs);
    if (unacknowledgedMs > ONE_WAY_LINK_TIMEOUTS * config.livenessTimeoutMs) {
      peer.unacknowledgedMs = undefined;
      this.#context.resetLink(peer, 'The peer does not hear this broker, although its heartbeats arrive');
      return;
    }
    for (const channel of QUIET_CHANNELS) {
      if (nowMs - peer.channelHeardMs[channel] <= config.channelSilenceMaxMs) continue;
      peer.channelHeardMs.fill(nowMs);
      this.#context.resetLink(peer, `Channel ${channel} is silent, although heartbeats arrive`);
      return;
    }
  }

  #died(peer: Peer): void {
    if (!peer.live) return;
    peer.live = false;
    peer.unacknowledgedMs = undefined;
    this.#context.metrics.peersDied++;
    this.#table.touchPeer(peer);
    this.#leading.peerChanged(peer);
    this.#changed(peer);
  }

  #changed({ brokerId, live }: Peer): void {
    const nowMs = this.#context.clock.monotonicMs();
    const sinceMs = this.changedAtMs.get(brokerId);
    this.changedAtMs.set(brokerId, nowMs);
    for (const listener of this.#listeners)
      listener(brokerId, live, sinceMs === undefined ? undefined : nowMs - sinceMs);
  }

  /** Adds the due heartbeats and acknowledgements. The list and the exceptions must be up to date. */
  write(): void {
    for (const peer of this.#context.peers.values()) {
      if (peer.link === undefined) continue;
      if (peer.heartbeatDue) {
        this.#writeHeartbeat(peer);
        peer.ackDue ||= peer.ackOwed;
      }
      if (peer.ackDue) this.#writeAck(peer);
    }
  }

  #writeHeartbeat(peer: Peer): void {
    peer.heartbeatDue = false;
    const full = !peer.fullSent;
    this.#context.metrics.heartbeatsSent++;
    this.#context.sendControl(peer, {
      kind: 'heartbeat',
      round: this.#leading.round,
      full,
      sequence: this.#list.sequence,
      announcements: this.#list.changesSince(full ? 0 : peer.sentSequence, peer.brokerId),
      flushWaitMs: this.#context.storage.oldestFlushWaitMs(),
      wallMs: this.#context.clock.wallMs(),
      diskFull: this.#context.diskFull,
    });
    this.#context.sendControl(peer, { kind: 'walPosition', flushedLsn: this.#context.storage.flushedLsn });
    peer.fullSent = true;
    peer.sentSequence = this.#list.sequence;
  }

  #writeAck(peer: Peer): void {
    peer.ackDue = false;
    peer.ackOwed = false;
    const { added, removed } = peer.takeExceptionChanges();
    this.#context.sendControl(peer, {
      kind: 'heartbeatAck',
      round: peer.heardRound,
      sequence: peer.heardSequence,
      exceptionsAdded: added,
      exceptionsRemoved: removed,
    });
  }
}
