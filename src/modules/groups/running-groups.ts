/** The groups that run on the leader of one `__consumer_offsets` partition, and their changes of type. */
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { ClassicGroup, type GroupHost } from './classic/classic-group.ts';
import { ConsumerGroup } from './consumer/consumer-group.ts';
import type { ConsumerHost } from './consumer/consumer-host.ts';
import { upgradeGroup } from './consumer/upgrade-group.ts';
import type { GroupState } from './group-state.ts';

const FORGET_IDLE_AT_SIZE_MIN = 64;

export type RunningGroup = ClassicGroup | ConsumerGroup;

/** A KIP-848 group runs only while it has members. An empty group of either type can run as a classic one. */
export class RunningGroups {
  readonly #state: GroupState;
  readonly #host: GroupHost & ConsumerHost;
  readonly #groups = new Map<string, RunningGroup>();
  #forgetIdleAtSize = FORGET_IDLE_AT_SIZE_MIN;

  constructor(state: GroupState, host: GroupHost & Omit<ConsumerHost, 'ended'>) {
    this.#state = state;
    this.#host = {
      ...host,
      ended: (groupId) => {
        this.#groups.delete(groupId);
        if (state.hasMembers(groupId)) this.run(groupId);
      },
    };
  }

  /** Starts the sessions of all durable members. */
  load(): void {
    for (const { groupId } of this.#state.groups()) if (this.#state.hasMembers(groupId)) this.run(groupId);
  }

  close(): void {
    const groups = [...this.#groups.values()];
    this.#groups.clear();
    for (const group of groups) group.close(ErrorCode.NOT_COORDINATOR);
  }

  /** The groups with current or pending members. */
  active(): RunningGroup[] {
    return [...this.#groups.values()].filter((group) => !group.isIdle);
  }

  /** Undefined unless the group has current or pending members. */
  activeOne(groupId: string): RunningGroup | undefined {
    const group = this.#groups.get(groupId);
    return group?.isIdle === false ? group : undefined;
  }

  /** Undefined if the group neither runs nor is durable. */
  find(groupId: string): RunningGroup | undefined {
    return this.#groups.get(groupId) ?? (this.#state.group(groupId) && this.run(groupId));
  }

  /** Creates the group if need be. */
  run(groupId: string): RunningGroup {
    const running = this.#groups.get(groupId);
    if (running !== undefined) return running;
    if (this.#groups.size >= this.#forgetIdleAtSize) this.#forgetIdle();
    const consumers = this.#state.consumerState(groupId);
    const group = consumers?.members.size
      ? new ConsumerGroup(groupId, this.#host, consumers, true)
      : new ClassicGroup(groupId, this.#host, this.#state.group(groupId));
    this.#groups.set(groupId, group);
    return group;
  }

  /** Returns the group as a KIP-848 group, or the reason why its classic members prevent that. */
  upgrade(groupId: string): ConsumerGroup | string {
    const running = this.run(groupId);
    if (running instanceof ConsumerGroup) return running;
    const state = upgradeGroup(running, this.#host.image(), this.#host.config);
    if (typeof state === 'string') return state;
    const group = new ConsumerGroup(groupId, this.#host, state, false);
    this.#groups.set(groupId, group);
    // Unlike REBALANCE_IN_PROGRESS, every client retries this code in both JoinGroup and SyncGroup.
    running.close(ErrorCode.NOT_COORDINATOR);
    return group;
  }

  forgetIfIdle(groupId: string): void {
    if (this.#groups.get(groupId)?.isIdle) this.#groups.delete(groupId);
  }

  /** Evicts groups that equal their durable state, so that joins with ever new group ids cannot fill the memory. */
  #forgetIdle(): void {
    for (const [groupId, group] of this.#groups) {
      if (!(group instanceof ClassicGroup) || !group.isIdle || this.#state.hasMembers(groupId)) continue;
      if ((this.#state.group(groupId)?.generation ?? 0) >= group.generation) this.#groups.delete(groupId);
    }
    this.#forgetIdleAtSize = Math.max(FORGET_IDLE_AT_SIZE_MIN, 2 * this.#groups.size);
  }
}
