/**
 * The state of one peer and its send queues. liveness.ts, append-sender.ts and the driver act on it.
 *
 * A link carries two leadership lists. *Ours* has the groups that this broker leads, and `exceptions` are those that
 * the peer does not follow. *Theirs* is `leaderships`, and `ownExceptions` are those that this broker does not follow.
 */

import type { BrokerId, GroupId } from '../../../std/brands.ts';
import type { AppendEntriesResponse } from '../../core/types.ts';
import { CHANNEL, type Channel, type LinkInfo, type MessagePieces, type Transport } from '../../transport.ts';
import { Fifo } from '../fifo.ts';
import type { AppendQueue, AppendStream, AppendTarget } from './append-stream.ts';
import { type MessageSizes, PartialMessage } from './message-parts.ts';
import type { Announcement, Health } from './peer-codec.ts';
import { encodePeerItem, startPeerMessage } from './peer-codec.ts';
import { SendWindow } from './send-window.ts';
import { StartHistory } from './start-history.ts';
import type { WireWriter } from './wire.ts';

/** What both ends of a new link assume. */
const HEALTHY: Health = { kind: 'health', delayMs: 0, isDegraded: false };

interface Sender {
  readonly transport: Transport;
  readonly nowMs: number;
}

export class Peer implements AppendTarget {
  readonly brokerId: BrokerId;
  link: LinkInfo | undefined;
  /** From its latest link, even if that is down. */
  clientAddresses: LinkInfo['clientAddresses'];
  /** The peer's latest known start counter. */
  session = 0;
  readonly starts = new StartHistory();
  /** Limits for messages on the current link. */
  sizes: MessageSizes = { messageBytesMax: 0, partBytes: Number.POSITIVE_INFINITY };
  /** Heard within the liveness timeout and not refused. */
  live = false;
  /** Its address refuses connections. */
  isDown = false;
  lastHeardMs = Number.NEGATIVE_INFINITY;
  /** When each channel of the current link last received a message. */
  readonly channelHeardMs: [control: number, append: number, bulk: number, forward: number] = [0, 0, 0, 0];
  /** Its disk has stalled, and is much slower than the one here. */
  stalled = false;
  /** How long its oldest flush had waited at its last heartbeat. */
  flushWaitMs = 0;
  /** What it has reported on the current link, and what it was told (degradation.ts). */
  health = HEALTHY;
  sentHealth = HEALTHY;
  diskFull = false;
  /** Its wall clock, and when that was heard on the monotonic clock here. */
  wallMs: number | undefined;
  wallHeardMs = 0;

  // Our list.
  sentSequence = 0;
  /** The whole list was sent on the current link. */
  fullSent = false;
  acknowledgedSequence = 0;
  /** How long its heartbeats have been arriving without an acknowledgement. */
  unacknowledgedMs: number | undefined;
  /** Groups led here that the peer said it does not follow. */
  readonly exceptions = new Set<GroupId>();
  heartbeatDue = false;
  /** How much later than usual the peer was told to expect heartbeats (heartbeat-schedule.ts). */
  sentDelayMs = 0;

  // Their list.
  leaderships = new Map<GroupId, Announcement>();
  heardSequence = 0;
  heardRound = 0;
  /** How much later than usual its heartbeats come. */
  heardDelayMs = 0;
  ackDue = false;
  /** An acknowledgement without changes waits for the next heartbeat, which halves the idle traffic. */
  ackOwed = false;
  readonly ownExceptions = new Set<GroupId>();
  readonly #sentExceptions = new Set<GroupId>();
  readonly #touchedExceptions = new Set<GroupId>();

  /** When a piece of any snapshot transfer last arrived from it, or was taken by it. */
  pieceMovedMs = Number.NEGATIVE_INFINITY;

  // Outbound.
  readonly appendWindow: SendWindow;
  readonly bulkWindow: SendWindow;
  readonly forwardWindow: SendWindow;
  /** A receipt names its window by the position here. */
  readonly windows: SendWindow[] = [];
  #control: WireWriter | undefined;
  /** Control messages that the transport had no room for. */
  readonly controlBacklog: (readonly Uint8Array[])[] = [];
  controlBacklogBytes = 0;
  /** The rest of one message of the metadata log, which shares the control channel. */
  readonly metadataParts: (readonly Uint8Array[])[] = [];
  /** This pass's acknowledgements of partitions' entries. */
  acknowledgements: AppendEntriesResponse[] = [];
  readonly partitionQueue: AppendQueue = { streams: new Set(), backlog: [], servedBytes: 0 };
  readonly metadataQueue: AppendQueue = { streams: new Set(), backlog: [], servedBytes: 0 };
  /** Streams that wait for a disk read slot. */
  readonly appendWaiting = new Set<AppendStream>();
  appendReads = 0;
  /** Large requests and responses, or their parts, that the transport had no room for. */
  readonly bulkBacklog = new Fifo<readonly Uint8Array[]>();
  bulkBacklogBytes = 0;
  readonly partialMessages = [
    new PartialMessage(),
    new PartialMessage(),
    new PartialMessage(),
    new PartialMessage(),
  ] as const;

  constructor(brokerId: BrokerId, driver: Sender) {
    this.brokerId = brokerId;
    this.appendWindow = this.#addWindow(driver, CHANNEL.append);
    this.bulkWindow = this.#addWindow(driver, CHANNEL.bulk);
    this.forwardWindow = this.#addWindow(driver, CHANNEL.forward);
  }

  #addWindow(driver: Sender, channel: Channel): SendWindow {
    const request = { kind: 'receiptRequest', window: this.windows.length } as const;
    const send = (message: MessagePieces): boolean => driver.transport.send(this.brokerId, channel, message);
    const window = new SendWindow({
      nowMs: () => driver.nowMs,
      send,
      requestReceipt: () => send(encodePeerItem(request)),
    });
    this.windows.push(window);
    return window;
  }

  /** Alive, and able to make something durable. */
  get fit(): boolean {
    return this.live && !this.stalled;
  }

  /** How long it makes a write wait. */
  get delayMs(): number {
    return Math.max(this.health.delayMs, this.flushWaitMs);
  }

  /** Small parts keep the receipts of a congested channel coming, however large its messages are. */
  partBytesFor(window: SendWindow): number {
    const { partBytes } = this.sizes;
    return window.isCongested && Number.isFinite(partBytes) ? Math.min(partBytes, window.stepBytes) : partBytes;
  }

  get control(): WireWriter {
    this.#control ??= startPeerMessage();
    return this.#control;
  }

  takeControl(): readonly Uint8Array[] | undefined {
    const pieces = this.#control?.finish();
    this.#control = undefined;
    return pieces;
  }

  /** The link went down or came up. All messages in flight are lost. */
  resetLink(): void {
    this.sentSequence = 0;
    this.fullSent = false;
    this.acknowledgedSequence = 0;
    this.unacknowledgedMs = undefined;
    this.exceptions.clear();
    this.heardSequence = 0;
    this.heardRound = 0;
    this.ackDue = false;
    this.ackOwed = false;
    this.heartbeatDue = false;
    this.sentDelayMs = 0;
    this.health = HEALTHY;
    this.sentHealth = HEALTHY;
    this.ownExceptions.clear();
    this.#sentExceptions.clear();
    this.#touchedExceptions.clear();
    this.#control = undefined;
    this.controlBacklog.length = 0;
    this.controlBacklogBytes = 0;
    this.metadataParts.length = 0;
    this.acknowledgements = [];
    for (const { streams, backlog } of [this.partitionQueue, this.metadataQueue]) {
      for (const stream of streams) stream.reset();
      streams.clear();
      backlog.length = 0;
    }
    for (const stream of this.appendWaiting) stream.reset();
    this.appendWaiting.clear();
    for (const window of this.windows) window.reset();
    this.bulkBacklog.clear();
    this.bulkBacklogBytes = 0;
    for (const partial of this.partialMessages) partial.clear();
  }

  /** Both sides drop a group's exception when its announced term ends. */
  forgetException(groupId: GroupId): void {
    this.ownExceptions.delete(groupId);
    this.#sentExceptions.delete(groupId);
  }

  /** A change makes an acknowledgement due. */
  setOwnException(groupId: GroupId, excepted: boolean): void {
    if (excepted === this.ownExceptions.has(groupId)) return;
    if (excepted) this.ownExceptions.add(groupId);
    else this.ownExceptions.delete(groupId);
    this.#touchedExceptions.add(groupId);
    this.ackDue = true;
  }

  takeExceptionChanges(): { readonly added: GroupId[]; readonly removed: GroupId[] } {
    const added: GroupId[] = [];
    const removed: GroupId[] = [];
    for (const groupId of this.#touchedExceptions) {
      const excepted = this.ownExceptions.has(groupId);
      if (excepted === this.#sentExceptions.has(groupId)) continue;
      if (excepted) {
        added.push(groupId);
        this.#sentExceptions.add(groupId);
      } else {
        removed.push(groupId);
        this.#sentExceptions.delete(groupId);
      }
    }
    this.#touchedExceptions.clear();
    return { added, removed };
  }
}
