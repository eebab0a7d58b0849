/**
 * Sends transaction markers until each partition confirms them, batched per broker and event loop turn.
 *
 * The leader is looked up for each attempt. A partition is skipped only if its topic is still unknown after a refresh
 * from the controller, because the local metadata may be stale.
 */

import type { Cluster } from '../../broker/cluster/cluster.ts';
import type { TransactionEnd } from '../../broker/partition/transaction.ts';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import type { RaftGroups } from '../../raft/raft-group.ts';
import type { BrokerId, GroupId } from '../../std/brands.ts';
import type { TimerHandle, Timers } from '../../std/environment.ts';
import type { Log } from '../../std/log.ts';
import type { TransactionPartition } from './transaction-command.ts';
import { END, type Marker } from './transaction-messages.ts';

const MARKERS_MAX = 1_000;
/** Requests in flight per broker. Beyond this, load makes the batches larger. */
const REQUESTS_MAX = 8;
const REQUEST_TIMEOUT_MS = 2_000;
const RETRY_FIRST_MS = 50;
const RETRY_MAX_MS = 1_000;
const REFRESH_TIMEOUT_MS = 2_000;

export interface DecidedTransaction {
  readonly partitions: readonly TransactionPartition[];
  readonly end: TransactionEnd;
  /** Whether the coordinator has moved. */
  isDropped(): boolean;
  /** Called when all partitions have the marker. */
  confirmed(): void;
}

export interface MarkerSenderOptions {
  readonly raft: Pick<RaftGroups, 'leaderOf' | 'onLeadersChanged' | 'request'>;
  readonly cluster: Pick<Cluster, 'image' | 'refresh'>;
  readonly timers: Timers;
  readonly log: Log;
}

interface Delivery {
  readonly marker: Marker;
  readonly transaction: DecidedTransaction;
  readonly progress: { left: number };
  retryMs: number;
  /** Set while it waits for its next attempt. */
  timer: TimerHandle | undefined;
}

interface Outbox {
  readonly waiting: Delivery[];
  requests: number;
}

export class MarkerSender {
  readonly #options: MarkerSenderOptions;
  readonly #outboxes = new Map<BrokerId, Outbox>();
  readonly #retrying = new Set<Delivery>();
  #due: Delivery[] = [];

  constructor(options: MarkerSenderOptions) {
    this.#options = options;
    options.raft.onLeadersChanged((raft) => this.#leadersChanged(new Set(raft)));
  }

  send(transaction: DecidedTransaction): void {
    const { partitions, end } = transaction;
    const progress = { left: partitions.length };
    for (const { topicId, partition } of partitions) {
      const marker = { topicId, partition, end };
      this.#enqueue({ marker, transaction, progress, retryMs: RETRY_FIRST_MS, timer: undefined });
    }
  }

  #enqueue(delivery: Delivery): void {
    this.#due.push(delivery);
    if (this.#due.length === 1) this.#options.timers.soon(() => this.#sendDue());
  }

  #sendDue(): void {
    const due = this.#due;
    const unknown: Delivery[] = [];
    this.#due = [];
    for (const delivery of due) {
      if (delivery.transaction.isDropped()) continue;
      const group = this.#groupOf(delivery.marker);
      const leader = group === undefined ? undefined : this.#options.raft.leaderOf(group)?.leader;
      if (group === undefined) unknown.push(delivery);
      else if (leader === undefined) this.#retryLater(delivery);
      else this.#outboxOf(leader).waiting.push(delivery);
    }
    if (unknown.length > 0) void this.#askForTopics(unknown);
    for (const [broker, outbox] of this.#outboxes) this.#sendTo(broker, outbox);
  }

  #sendTo(broker: BrokerId, outbox: Outbox): void {
    while (outbox.waiting.length > 0 && outbox.requests < REQUESTS_MAX) {
      const deliveries = outbox.waiting.splice(0, MARKERS_MAX);
      outbox.requests++;
      void this.#request(
        broker,
        deliveries.map(({ marker }) => marker),
      ).then((errorCodes) => {
        outbox.requests--;
        deliveries.forEach((delivery, at) => {
          if (errorCodes[at] === ErrorCode.INVALID_TXN_STATE) {
            this.#options.log.error(
              delivery.marker,
              'Invariant violated: a partition still has an older transaction of this producer open',
            );
          }
          if (errorCodes[at] === ErrorCode.NONE) this.#delivered(delivery);
          else this.#retryLater(delivery);
        });
        this.#sendTo(broker, outbox);
      });
    }
  }

  /** Returns an empty list if the broker does not respond. */
  async #request(broker: BrokerId, markers: readonly Marker[]): Promise<readonly ErrorCode[]> {
    try {
      return await END.call(this.#options.raft, broker, markers, REQUEST_TIMEOUT_MS);
    } catch {
      return [];
    }
  }

  #delivered({ progress, transaction }: Delivery): void {
    progress.left--;
    if (progress.left === 0 && !transaction.isDropped()) transaction.confirmed();
  }

  #retryLater(delivery: Delivery): void {
    if (delivery.transaction.isDropped()) return;
    this.#retrying.add(delivery);
    delivery.timer = this.#options.timers.after(delivery.retryMs, () => this.#retry(delivery));
    delivery.retryMs = Math.min(2 * delivery.retryMs, RETRY_MAX_MS);
  }

  #retry(delivery: Delivery): void {
    delivery.timer?.cancel();
    this.#retrying.delete(delivery);
    this.#enqueue(delivery);
  }

  #leadersChanged(groups: ReadonlySet<GroupId>): void {
    for (const delivery of [...this.#retrying]) {
      const group = this.#groupOf(delivery.marker);
      if (group !== undefined && groups.has(group)) this.#retry(delivery);
    }
  }

  async #askForTopics(deliveries: readonly Delivery[]): Promise<void> {
    const isFresh = await this.#options.cluster.refresh(REFRESH_TIMEOUT_MS);
    for (const delivery of deliveries) {
      if (isFresh && this.#groupOf(delivery.marker) === undefined) this.#delivered(delivery);
      else this.#retryLater(delivery);
    }
  }

  #groupOf({ topicId, partition }: TransactionPartition): GroupId | undefined {
    return this.#options.cluster.image.topicById(topicId)?.partitions[partition]?.groupId;
  }

  #outboxOf(broker: BrokerId): Outbox {
    let outbox = this.#outboxes.get(broker);
    if (outbox === undefined) {
      outbox = { waiting: [], requests: 0 };
      this.#outboxes.set(broker, outbox);
    }
    return outbox;
  }
}
