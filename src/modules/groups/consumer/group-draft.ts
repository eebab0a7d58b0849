/**
 * The leader's working copy of a KIP-848 group. It equals the applied state, except for the changes of the current
 * pass, which it can turn into a command or take back.
 */
import { assert } from '../../../std/assert.ts';
import {
  type ConsumerChange,
  type ConsumerHeader,
  type ConsumerMember,
  type ConsumerState,
  type MemberProfile,
  regexKeyOf,
  wholeChange,
} from './consumer-state.ts';
import type { Owners } from './reconcile.ts';

/** Members that subscribe to the same topics share one object, so that its topics are looked up once. */
export interface Subscription {
  readonly key: string;
  readonly topicNames: readonly string[];
  readonly regexKey: string | undefined;
  memberCount: number;
}

export class GroupDraft implements ConsumerState, Owners {
  header: ConsumerHeader;
  readonly #members = new Map<string, ConsumerMember>();
  /** Instance id → member id. */
  readonly #instances = new Map<string, string>();
  /** Topic id → partition → member id. */
  readonly #owners = new Map<string, Map<number, string>>();
  readonly #subscriptions = new Map<string, Subscription>();
  readonly #subscriptionOf = new Map<string, Subscription>();
  #classicCount = 0;
  #profileBytes = 0;
  #isStored: boolean;
  #storedHeader: ConsumerHeader;
  /** The stored form of each member that has changed since. */
  readonly #stored = new Map<string, ConsumerMember | undefined>();

  /** `isStored` is false for a group that is being created or converted. */
  constructor({ header, members }: ConsumerState, isStored: boolean) {
    this.header = header;
    this.#storedHeader = header;
    this.#isStored = isStored;
    for (const member of members.values()) this.#replace(member.memberId, member);
  }

  get members(): ReadonlyMap<string, ConsumerMember> {
    return this.#members;
  }
  get isStored(): boolean {
    return this.#isStored;
  }
  get classicCount(): number {
    return this.#classicCount;
  }
  /** The sum of {@link profileBytes}. */
  get profileBytes(): number {
    return this.#profileBytes;
  }

  byInstance(instanceId: string): ConsumerMember | undefined {
    const memberId = this.#instances.get(instanceId);
    return memberId === undefined ? undefined : this.#members.get(memberId);
  }

  ownerOf(topicId: string, partition: number): string | undefined {
    return this.#owners.get(topicId)?.get(partition);
  }

  subscriptions(): Iterable<Subscription> {
    return this.#subscriptions.values();
  }

  subscriptionOf(memberId: string): Subscription | undefined {
    return this.#subscriptionOf.get(memberId);
  }

  /** By name and by regex. A name can occur twice. */
  topicNamesOf({ topicNames, regexKey }: Subscription): readonly string[] {
    const matched = regexKey === undefined ? undefined : this.header.matches.get(regexKey);
    return matched === undefined ? topicNames : [...topicNames, ...matched];
  }

  regexKeys(): Set<string> {
    const keys = new Set<string>();
    for (const { regexKey } of this.#subscriptions.values()) if (regexKey !== undefined) keys.add(regexKey);
    return keys;
  }

  put(member: ConsumerMember): void {
    this.#remember(member.memberId);
    this.#replace(member.memberId, member);
  }

  remove(memberId: string): void {
    this.#remember(memberId);
    this.#replace(memberId, undefined);
  }

  /** Asks for new targets. One step of the epoch serves a whole pass. */
  raiseEpoch(): void {
    const { epoch, assignmentEpoch } = this.header;
    if (epoch === this.#storedHeader.epoch || epoch === assignmentEpoch) {
      this.header = { ...this.header, epoch: epoch + 1 };
    }
  }

  /** What the pass has changed; undefined if nothing. */
  change(): ConsumerChange | undefined {
    const stored = this.#storedHeader;
    const isConverted = !this.#isStored && this.#members.size > 0;
    if (this.header === stored && this.#stored.size === 0 && !isConverted) return undefined;
    this.header = { ...this.header, revision: stored.revision + 1 };
    if (!this.#isStored) return wholeChange(this);
    const removed: string[] = [];
    const members: ConsumerChange['members'][number][] = [];
    for (const [memberId, old] of this.#stored) {
      const member = this.#members.get(memberId);
      if (member === undefined) removed.push(memberId);
      else {
        const profile = ifReplaced(member.profile, old?.profile);
        const target = ifReplaced(member.target, old?.target);
        members.push({ memberId, profile, target, current: ifReplaced(member.current, old?.current) });
      }
    }
    const topics = ifReplaced(this.header.topics, stored.topics);
    const matches = ifReplaced(this.header.matches, stored.matches);
    return { ...this.header, isWhole: false, topics, matches, removed, members };
  }

  /** Keeps or takes back the changes of the pass. Returns the ids of the members that it had changed. */
  endPass(isApplied: boolean): Iterable<string> {
    const before = new Map(this.#stored);
    this.#stored.clear();
    if (isApplied) {
      this.#storedHeader = this.header;
      this.#isStored = true;
    } else {
      this.header = this.#storedHeader;
      for (const memberId of before.keys()) this.#replace(memberId, undefined);
      for (const [memberId, member] of before) this.#replace(memberId, member);
    }
    return before.keys();
  }

  #remember(memberId: string): void {
    if (!this.#stored.has(memberId)) this.#stored.set(memberId, this.#members.get(memberId));
  }

  #replace(memberId: string, member: ConsumerMember | undefined): void {
    const old = this.#members.get(memberId);
    if (old?.profile !== member?.profile) {
      const subscription = this.#subscriptionOf.get(memberId);
      if (old !== undefined) this.#count(memberId, old.profile, -1);
      if (member !== undefined) this.#count(memberId, member.profile, 1);
      if (subscription !== undefined && --subscription.memberCount === 0) this.#subscriptions.delete(subscription.key);
    }
    if (old?.current !== member?.current) {
      if (old !== undefined) this.#release(old);
      if (member !== undefined) this.#claim(member);
    }
    if (member === undefined) this.#members.delete(memberId);
    else this.#members.set(memberId, member);
  }

  #count(memberId: string, profile: MemberProfile, sign: 1 | -1): void {
    const { instanceId, classic, topicNames, regex } = profile;
    this.#profileBytes += sign * profileBytes(memberId, profile);
    if (classic !== null) this.#classicCount += sign;
    if (sign < 0) {
      if (instanceId !== null) this.#instances.delete(instanceId);
      this.#subscriptionOf.delete(memberId);
      return;
    }
    if (instanceId !== null) {
      assert(!this.#instances.has(instanceId), 'Two members have one instance id');
      this.#instances.set(instanceId, memberId);
    }
    const regexKey = regex === '' ? undefined : regexKeyOf(profile);
    const key = JSON.stringify([regexKey, topicNames]);
    const subscription = this.#subscriptions.get(key) ?? { key, topicNames, regexKey, memberCount: 0 };
    subscription.memberCount += 1;
    this.#subscriptions.set(key, subscription);
    this.#subscriptionOf.set(memberId, subscription);
  }

  #claim({ memberId, current }: ConsumerMember): void {
    for (const [topicId, epochs] of [...current.assigned, ...current.revoking]) {
      const owners = this.#owners.get(topicId) ?? new Map<number, string>();
      this.#owners.set(topicId, owners);
      for (const partition of epochs.keys()) {
        assert(!owners.has(partition), 'A partition has two owners');
        owners.set(partition, memberId);
      }
    }
  }

  #release({ current }: ConsumerMember): void {
    for (const [topicId, epochs] of [...current.assigned, ...current.revoking]) {
      const owners = this.#owners.get(topicId);
      for (const partition of epochs.keys()) owners?.delete(partition);
      if (owners?.size === 0) this.#owners.delete(topicId);
    }
  }
}

const PROFILE_BYTES_MIN = 64;

/** About the stored size, for the limit on a group. */
export function profileBytes(memberId: string, profile: MemberProfile): number {
  const { instanceId, rackId, clientId, principal, regex, topicNames, classic } = profile;
  let sizeBytes = PROFILE_BYTES_MIN;
  for (const text of [memberId, instanceId, rackId, clientId, principal, regex]) sizeBytes += text?.length ?? 0;
  for (const name of topicNames) sizeBytes += name.length + 1;
  for (const { name, metadata } of classic?.protocols ?? []) sizeBytes += name.length + metadata.length + 2;
  return sizeBytes;
}

function ifReplaced<Part>(part: Part, stored: Part | undefined): Part | null {
  return part === stored ? null : part;
}
