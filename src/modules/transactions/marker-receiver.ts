/** Writes the coordinators' transaction markers to the partitions that this broker leads. */

import type { TransactionEnd } from '../../broker/partition/transaction.ts';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import type { RaftGroups } from '../../raft/raft-group.ts';
import type { Timers } from '../../std/environment.ts';
import type { TransactionPartition } from './transaction-command.ts';
import { END, type Marker } from './transaction-messages.ts';

/** A partition without a quorum must not delay the others in the request. */
const ANSWER_AFTER_MS = 200;

export interface MarkedPartition {
  hasEnded(transaction: TransactionEnd): boolean;
  endTransactions(ends: readonly TransactionEnd[], done: (errorCode: ErrorCode) => void): void;
}

export interface MarkerReceiverOptions {
  readonly raft: Pick<RaftGroups, 'serve'>;
  readonly timers: Timers;
  /** The local replica, whether or not it is the leader. */
  partitionOf(place: TransactionPartition): MarkedPartition | undefined;
}

export function receiveMarkers(options: MarkerReceiverOptions): void {
  END.serve(options.raft, (markers) => apply(markers, options));
}

async function apply(markers: readonly Marker[], { timers, partitionOf }: MarkerReceiverOptions): Promise<ErrorCode[]> {
  const outcomes = new Map<Marker, ErrorCode>();
  const applyToPartition = async (own: readonly Marker[]): Promise<void> => {
    const partition = partitionOf(own[0]!);
    // Confirm markers from earlier attempts, or a partition slower than the deadline would never confirm any.
    for (const marker of own) if (partition?.hasEnded(marker.end)) outcomes.set(marker, ErrorCode.NONE);
    const fresh = own.filter((marker) => !outcomes.has(marker));
    if (fresh.length === 0) return;
    const errorCode = await new Promise<ErrorCode>((resolve) => {
      const ends = fresh.map(({ end }) => end);
      if (partition === undefined) resolve(ErrorCode.NOT_LEADER_OR_FOLLOWER);
      else partition.endTransactions(ends, resolve);
    });
    for (const marker of fresh) outcomes.set(marker, errorCode);
  };
  const byPartition = Map.groupBy(markers, ({ topicId, partition }) => `${topicId}/${partition}`);
  await new Promise<void>((resolve) => {
    const timer = timers.after(ANSWER_AFTER_MS, resolve);
    void Promise.all([...byPartition.values()].map(applyToPartition)).then(() => {
      timer.cancel();
      resolve();
    });
  });
  return markers.map((marker) => outcomes.get(marker) ?? ErrorCode.REQUEST_TIMED_OUT);
}
