/**
 * Decodes peer messages and routes each item to its core, or to liveness, requests or catch-ups.
 *
 * Everything is validated here. A message must decode completely. A Raft message must come from the store that the
 * membership names for its sender. Entries must match their leader's checksum and fit the memory budget.
 */
import type { BrokerId } from '../../../std/brands.ts';
import type { RaftMessage } from '../../core/types.ts';
import type { Channel, LinkInfo } from '../../transport.ts';
import type { DriverContext } from '../driver-context.ts';
import { isEntryIntact } from '../entry-checksum.ts';
import type { GroupReplica } from '../group-replica.ts';
import { ignoresPreVotes } from '../liveness/flush-patience.ts';
import type { Leading } from '../liveness/leading.ts';
import type { Liveness } from '../liveness/liveness.ts';
import type { RepairWatch } from '../repair-watch.ts';
import type { CatchUpReceiver } from '../snapshot-transfer/catch-up-receiver.ts';
import type { CatchUpSender } from '../snapshot-transfer/catch-up-sender.ts';
import type { Forwarding } from './forwarding.ts';
import { isPart, largestMessageBytes } from './message-parts.ts';
import type { Peer } from './peer.ts';
import { decodePeerMessage, type PeerItem } from './peer-codec.ts';
import type { PeerRequests } from './peer-requests.ts';
import { WireError, WireReader } from './wire.ts';

export interface InboundMessage {
  readonly peer: BrokerId;
  readonly channel: Channel;
  readonly bytes: Uint8Array;
  /** The expected CRC-32C of `bytes`; undefined if the transport has verified it. */
  readonly checksum: number | undefined;
}

export interface DispatchParts {
  readonly liveness: Liveness;
  readonly leading: Leading;
  readonly requests: PeerRequests;
  readonly forwarding: Forwarding;
  readonly catchUpSender: CatchUpSender;
  readonly catchUpReceiver: CatchUpReceiver;
  readonly repair: RepairWatch;
  readonly onPeerFlushed: ((peer: LinkInfo, flushedLsn: number) => void) | undefined;
}

export class MessageDispatch {
  readonly #context: DriverContext;
  readonly #parts: DispatchParts;

  constructor(context: DriverContext, parts: DispatchParts) {
    this.#context = context;
    this.#parts = parts;
  }

  /** An invalid message closes the link. */
  message(inbound: InboundMessage): void {
    const peer = this.#context.peers.get(inbound.peer);
    if (peer?.link === undefined) return;
    let items: PeerItem[] | undefined;
    try {
      items = this.#decode(peer, inbound);
    } catch (error) {
      if (!(error instanceof WireError)) throw error;
      this.#context.resetLink(peer, error.message);
      return;
    }
    this.#context.metrics.messagesReceived++;
    this.#context.metrics.bytesReceived += inbound.bytes.length;
    this.#parts.liveness.heard(peer, inbound.channel);
    for (const item of items ?? []) if (!this.#item(peer, item)) return;
  }

  /** Undefined: the message has not arrived whole yet. */
  #decode(peer: Peer, { channel, bytes, checksum }: InboundMessage): PeerItem[] | undefined {
    if (!isPart(bytes)) return decodePeerMessage(bytes, checksum);
    if (checksum !== undefined) new WireReader(bytes).checkAll(checksum);
    const whole = peer.partialMessages[channel].take(bytes, largestMessageBytes(this.#context.config));
    return whole === undefined ? undefined : decodePeerMessage(whole);
  }

  /** False if the rest of the message must be discarded. */
  #item(peer: Peer, item: PeerItem): boolean {
    switch (item.kind) {
      case 'raft':
        return this.#raftMessage(peer, item.message);
      case 'heartbeat':
        this.#parts.liveness.heartbeat(peer, item);
        return true;
      case 'heartbeatAck':
        peer.unacknowledgedMs = undefined;
        this.#parts.leading.acknowledged(peer, item);
        return true;
      case 'heartbeatDelay':
        peer.heardDelayMs = item.delayMs;
        return true;
      case 'health':
        peer.health = item;
        return true;
      case 'receiptRequest':
        this.#context.sendControl(peer, { kind: 'receipt', window: item.window });
        return true;
      case 'receipt':
        peer.windows[item.window]!.receiptArrived();
        this.#parts.catchUpSender.writable(peer);
        return true;
      case 'padding':
        return true;
      case 'walPosition':
        if (peer.link !== undefined) this.#parts.onPeerFlushed?.(peer.link, item.flushedLsn);
        return true;
      case 'request':
      case 'response':
        this.#parts.requests.received(peer, item);
        return true;
      case 'forwarded':
        this.#parts.forwarding.received(peer, item.pieces[0]!);
        return true;
      case 'catchUpPosition':
      case 'catchUpCredit':
      case 'catchUpInstalled':
        this.#parts.catchUpSender.received(peer, item);
        return true;
      case 'catchUpAbort':
        if (item.byReceiver) this.#parts.catchUpSender.received(peer, item);
        else this.#parts.catchUpReceiver.received(peer, item);
        return true;
      default:
        this.#parts.catchUpReceiver.received(peer, item);
        return true;
    }
  }

  #raftMessage(peer: Peer, message: RaftMessage): boolean {
    const replica = this.#context.replicasById.get(message.to);
    if (replica?.core === undefined) return true;
    // A replica id is valid only from its own store.
    const member = replica.memberOf(message.from);
    if (member !== undefined && (member.brokerId !== peer.brokerId || member.storeId !== peer.link?.storeId))
      return true;
    replica.heardFrom(message.from, peer.brokerId);
    if (message.kind === 'preVote' && ignoresPreVotes(this.#context, replica)) return true;
    if (message.kind === 'appendEntries') return this.#appendEntries(peer, replica, message);
    this.#context.step(replica, { kind: 'message', nowMs: this.#context.nowMs, message });
    if (message.kind === 'appendEntriesResponse') {
      replica.acknowledged(message.from, message.accepted, message.matchIndex);
      replica.evictEntries();
    }
    return true;
  }

  #appendEntries(peer: Peer, replica: GroupReplica, message: Extract<RaftMessage, { kind: 'appendEntries' }>): boolean {
    for (const entry of message.entries) {
      if (isEntryIntact(replica.groupId, entry)) continue;
      this.#context.metrics.checksumFailures++;
      this.#context.resetLink(peer, `Entry ${entry.index} of group ${replica.groupId} was corrupted in transit`);
      return false;
    }
    const { config } = this.#context;
    const overloaded =
      message.entries.length > 0 &&
      (this.#context.receivedBytes > config.brokerReceivedBytesMax ||
        replica.receivedBytes > config.groupReceivedBytesMax ||
        this.#context.isWalFull);
    if (overloaded || replica.frozen) {
      this.#context.metrics.appendsRefused++;
      const { from, term } = message;
      this.#context.step(replica, { kind: 'appendRefused', nowMs: this.#context.nowMs, from, term });
      if (replica.frozen) this.#parts.catchUpReceiver.refusedEntries(replica);
      return true;
    }
    this.#context.metrics.entriesReceived += message.entries.length;
    this.#context.step(replica, { kind: 'message', nowMs: this.#context.nowMs, message });
    if (replica.core?.quarantined) this.#parts.repair.heard(replica, message);
    return true;
  }
}
