/** What the driver offers to all its parts, apart from the replicas. Only raft-driver.ts runs passes. */

import type { BrokerId, Lsn } from '../../std/brands.ts';
import type { DeadlineHeap } from '../../std/deadline-heap.ts';
import type { Clock } from '../../std/environment.ts';
import type { Log } from '../../std/log.ts';
import type { WorkBudgets } from '../../std/work-budgets.ts';
import type { ReplicaStorage } from '../../wal/replica-storage.ts';
import type { DegradedBy } from '../raft-group.ts';
import type { Channel, Transport } from '../transport.ts';
import type { Peer } from './links/peer.ts';
import type { PeerItem } from './links/peer-codec.ts';
import type { RaftDriverConfig } from './raft-driver-config.ts';
import type { RaftDriverMetrics } from './raft-driver-metrics.ts';

export interface DriverServices {
  readonly brokerId: BrokerId;
  /** Hex. */
  readonly storeId: string;
  readonly config: RaftDriverConfig;
  readonly budgets: WorkBudgets;
  readonly clock: Clock;
  readonly storage: ReplicaStorage;
  readonly transport: Transport;
  readonly metrics: RaftDriverMetrics;
  readonly log: Log;
  readonly deadlines: DeadlineHeap;
  readonly peers: ReadonlyMap<BrokerId, Peer>;
  /** Driver time. */
  readonly nowMs: number;
  /** The broker refuses proposals because its disk is nearly full. */
  readonly diskFull: boolean;
  /** How long this broker has made writes wait lately. */
  readonly delayMs: number;
  /** The peers with a much faster network, while that of this broker holds writes up. */
  readonly fasterNetworks: readonly BrokerId[];
  /** Undefined unless this broker is degraded. */
  readonly degradedBy: DegradedBy | undefined;
  /** Bytes proposed here and not yet applied, over all groups. */
  proposedBytes: number;
  /** Bytes received from leaders and not yet flushed, over all groups. */
  readonly receivedBytes: number;

  /** How full the WAL is: un-checkpointed entries as a share of its limit, or how far it has grown beyond it. */
  readonly walShare: number;
  /** Appends from other leaders must wait for space that is already being freed. */
  readonly isWalFull: boolean;

  /** While it is set, only the metadata's leader can be ready. */
  readonly holdsGroups: boolean;
  /** Whether a proposal of this size fits the broker's in-flight budget and its WAL. */
  hasRoomFor(bytes: number): boolean;
  /** Calls back once, in a pass in which there is room for proposals. */
  whenRoom(callback: () => void): void;
  /** A pass runs once all pending input was read. */
  schedule(): void;
  /** Runs `task` in the next pass. Cores may be stepped only within a pass. */
  enqueue(task: () => void): void;
  /** Runs `done` once everything up to `lsn` is flushed, in a pass. */
  afterFlush(lsn: Lsn, done: () => void): void;
  /** Adds to this pass's control message for a peer. Dropped if its link is down. */
  sendControl(peer: Peer, item: PeerItem): void;
  /** Sends a message of its own; false if there is no room, see Transport.send. */
  sendItem(peer: Peer, channel: Channel, item: PeerItem): boolean;
  /** Closes a link that is stuck or delivers invalid data. */
  resetLink(peer: Peer, reason: string): void;
  /** Stops the broker. */
  fail(error: unknown): void;
}
