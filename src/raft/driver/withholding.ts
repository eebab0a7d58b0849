/**
 * Withholds entries from a follower whose disk is full, as long as a quorum has space. The follower is treated as dead,
 * so its disk fills no further and no write waits for it. The metadata is exempt: it is small, and carries the topic
 * deletions and reassignments that free space.
 *
 * If no quorum has space, client writes are rejected, and all followers get the entries of retention and deletions.
 */
import { type BrokerId, type LogIndex, METADATA_GROUP_ID, type ReplicaId } from '../../std/brands.ts';
import type { DriverServices } from './driver-services.ts';
import { LeadershipTransfer } from './leadership-transfer.ts';
import { hasQuorumWithSpace, inSyncBrokers } from './liveness/in-sync.ts';
import type { ReplicaView } from './replica-view.ts';

interface Withheld {
  /** The size of the leader's state when the follower got its last entry. */
  readonly storedBytes: number;
  /** Set if the state has shrunk since. Catching up then frees space, so the follower gets entries up to here. */
  readonly untilIndex: LogIndex | undefined;
}

export class Withholding {
  readonly #context: DriverServices;
  readonly #replica: ReplicaView;
  readonly #followers = new Map<BrokerId, Withheld>();

  constructor(context: DriverServices, replica: ReplicaView) {
    this.#context = context;
    this.#replica = replica;
  }

  /** Nothing is sent to the follower on this broker. */
  isFrom(broker: BrokerId): boolean {
    const withheld = this.#followers.get(broker);
    return withheld !== undefined && withheld.untilIndex === undefined;
  }

  /** Within a pass, whenever space, liveness, membership or the size of the state may have changed. */
  review(): void {
    const { peers } = this.#context;
    if (this.#followers.size === 0 && !isAnyFull(this.#context)) return;
    const replica = this.#replica;
    if (replica.role !== 'leader' || replica.removed || replica.groupId === METADATA_GROUP_ID) {
      this.#followers.clear();
      return;
    }
    const { members } = replica;
    const canSpareThem = hasQuorumWithSpace(this.#context, replica);
    for (const [broker, follower] of members) {
      if (canSpareThem && peers.get(broker)?.diskFull === true) this.#withhold(broker, follower);
      else if (this.#followers.delete(broker)) this.#resume(follower);
    }
    for (const broker of this.#followers.keys()) if (!members.has(broker)) this.#followers.delete(broker);
  }

  /** The follower has no room for the catch-up, however much it would free in the end. */
  catchUpFailed(broker: BrokerId): void {
    if (this.#followers.has(broker)) this.#followers.set(broker, this.#fromNow());
  }

  #withhold(broker: BrokerId, follower: ReplicaId): void {
    const withheld = this.#followers.get(broker);
    if (withheld === undefined) {
      this.#followers.set(broker, this.#fromNow());
      this.#replica.streams.get(follower)?.reset();
    } else if (withheld.untilIndex !== undefined) {
      const matchIndex = this.#replica.progressOf(follower)?.matchIndex ?? 0;
      if (matchIndex >= withheld.untilIndex) this.#followers.set(broker, this.#fromNow());
    } else if (this.#storedBytes < withheld.storedBytes) {
      this.#followers.set(broker, { ...withheld, untilIndex: this.#replica.lastIndex });
      this.#resume(follower);
    }
  }

  #fromNow(): Withheld {
    return { storedBytes: this.#storedBytes, untilIndex: undefined };
  }

  get #storedBytes(): number {
    return this.#replica.stateMachine.storedBytes?.() ?? 0;
  }

  #resume(follower: ReplicaId): void {
    this.#replica.step({ kind: 'peerReturned', nowMs: this.#context.nowMs, replica: follower });
  }
}

/** Hands leaderships to brokers with space while this disk is full. Within a pass; the next review retries. */
export function giveLeadershipsAway(context: DriverServices, replicas: Iterable<ReplicaView>): void {
  for (const replica of replicas) {
    if (replica.role !== 'leader' || replica.transfer !== undefined) continue;
    const hasSuccessor = inSyncBrokers(context, replica).some(
      (broker) => broker !== context.brokerId && context.peers.get(broker)?.diskFull === false,
    );
    if (hasSuccessor) LeadershipTransfer.start(context, replica, undefined, () => {});
  }
}

function isAnyFull({ peers }: DriverServices): boolean {
  for (const { diskFull } of peers.values()) if (diskFull) return true;
  return false;
}
