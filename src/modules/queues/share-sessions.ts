/** A share session has a member's partitions on this broker. It ends with its connection. */
import { type Holder, heaviestOf, namePattern } from '../../broker/limits/holders.ts';
import { LimitMeter } from '../../broker/limits/limit-meter.ts';
import type { DirectConnection, RequestContext } from '../../broker/network/dispatch.ts';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { SHARE_SESSION_EPOCH } from '../../kafka-protocol/messages/share-fetch.ts';
import type { Clock } from '../../std/environment.ts';
import type { ShareTarget } from '../groups/share/share-calls.ts';
import { FailureStreak } from './failure-streak.ts';
import { SHARE_SESSION_PARTITIONS, SHARE_SESSIONS } from './queue-limits.ts';
import type { Departure } from './record-locks.ts';

const EPOCH_MAX = 0x7fff_ffff;
/** In all sessions of a broker. */
const PARTITIONS_MAX = SHARE_SESSION_PARTITIONS.setBy;

export interface Member {
  readonly groupId: string;
  readonly memberId: string;
}

export interface ShareSession extends Member {
  /** The pattern of its group's id, in words. */
  readonly holder: string;
  /** By {@link keyOf}. */
  readonly targets: Map<string, ShareTarget>;
  /** That of the next request. */
  epoch: number;
  /** Rotates the first partition. */
  fetches: number;
  connection: DirectConnection | undefined;
  connectionId: number;
  /** The member is a queue worker that has asked for leases, and the cluster can give them. */
  isWorker: boolean;
  readonly streak: FailureStreak;
}

export interface ShareSessionsOptions {
  readonly sessionsMax: number;
  readonly clock: Clock;
  releaseLocks(member: Member, cause: Departure): Promise<unknown>;
  /** The ids of the members that hold locks. */
  lockHolders(): ReadonlySet<string>;
}

type Measure = (session: ShareSession) => number;

const BY_COUNT: Measure = () => 1;
const BY_PARTITIONS: Measure = ({ targets }) => targets.size;

export class ShareSessions {
  readonly limits: readonly LimitMeter[];
  readonly #options: ShareSessionsOptions;
  readonly #countMeter: LimitMeter;
  readonly #partitionMeter: LimitMeter;
  readonly #sessions = new Map<string, ShareSession>();
  readonly #watched = new WeakSet<DirectConnection>();
  /** The connection ids of the latest workers whose sessions have ended. */
  readonly #departed = new Map<string, number>();
  #partitionCount = 0;

  constructor(options: ShareSessionsOptions) {
    this.#options = options;
    this.#countMeter = new LimitMeter(SHARE_SESSIONS, options.clock, () => ({
      used: this.count,
      max: options.sessionsMax,
      heaviest: () => this.#heaviest(BY_COUNT),
    }));
    this.#partitionMeter = new LimitMeter(SHARE_SESSION_PARTITIONS, options.clock, () => ({
      used: this.#partitionCount,
      max: PARTITIONS_MAX,
      heaviest: () => this.#heaviest(BY_PARTITIONS),
    }));
    this.limits = [this.#countMeter, this.#partitionMeter];
  }

  get count(): number {
    return this.#sessions.size;
  }

  get isFull(): boolean {
    return this.count >= this.#options.sessionsMax;
  }

  /** A member that opens another session keeps its locks. */
  enter(
    member: Member,
    epoch: number,
    { direct, connectionId }: Pick<RequestContext, 'direct' | 'connectionId'>,
  ): ShareSession | ErrorCode {
    let session = this.#sessions.get(idOf(member));
    // A late claim on an abandoned connection would give up the leases that the worker has got since.
    const latestId = session?.isWorker ? session.connectionId : this.#departed.get(idOf(member));
    if (connectionId < (latestId ?? connectionId)) return ErrorCode.SHARE_SESSION_NOT_FOUND;
    if (epoch === SHARE_SESSION_EPOCH.open) {
      if (session !== undefined) this.#forget(session);
      const holder = `group ${namePattern(member.groupId)}`;
      if (this.isFull && !this.#makeRoom(holder, this.#countMeter, BY_COUNT))
        return ErrorCode.SHARE_SESSION_LIMIT_REACHED;
      session = {
        ...member,
        holder,
        targets: new Map(),
        epoch,
        fetches: 0,
        connection: direct,
        connectionId,
        isWorker: false,
        streak: new FailureStreak(),
      };
      this.#sessions.set(idOf(member), session);
    }
    if (session === undefined) return ErrorCode.SHARE_SESSION_NOT_FOUND;
    if (epoch !== session.epoch && epoch !== SHARE_SESSION_EPOCH.close) return ErrorCode.INVALID_SHARE_SESSION_EPOCH;
    session.epoch = (session.epoch % EPOCH_MAX) + 1;
    session.connection = direct;
    if (direct !== undefined) this.#watch(direct);
    return session;
  }

  /** Returns false, and closes the session, if the broker's sessions have too many partitions. */
  update(session: ShareSession, added: readonly ShareTarget[], forgotten: readonly ShareTarget[]): boolean {
    const { targets } = session;
    this.#partitionCount -= targets.size;
    for (const { topicId, partition } of added) targets.set(keyOf({ topicId, partition }), { topicId, partition });
    for (const target of forgotten) targets.delete(keyOf(target));
    this.#partitionCount += targets.size;
    while (this.#partitionCount > PARTITIONS_MAX) {
      if (this.#makeRoom(session.holder, this.#partitionMeter, BY_PARTITIONS)) continue;
      void this.close(session, 'disconnected');
      return false;
    }
    return true;
  }

  /** Whether another member that reads the partition fails much less than this one. */
  hasBetterThan({ groupId, streak }: ShareSession, target: ShareTarget): boolean {
    const key = keyOf(target);
    for (const other of this.#sessions.values())
      if (other.groupId === groupId && streak.isWorseThan(other.streak) && other.targets.has(key)) return true;
    return false;
  }

  isOpen(session: ShareSession): boolean {
    return this.#sessions.get(idOf(session)) === session;
  }

  async close(session: ShareSession, cause: Departure = 'closed'): Promise<void> {
    if (!this.isOpen(session)) return;
    this.#forget(session);
    if (session.isWorker) this.#noteDeparture(session);
    await this.#options.releaseLocks(session, cause);
  }

  #noteDeparture(session: ShareSession): void {
    this.#departed.delete(idOf(session));
    this.#departed.set(idOf(session), session.connectionId);
    if (this.#departed.size > this.#options.sessionsMax) this.#departed.delete(this.#departed.keys().next().value!);
  }

  #heaviest(measure: Measure): Holder | undefined {
    return heaviestOf(this.#sessions.values(), ({ holder }) => holder, measure);
  }

  /** Closes a session of a much heavier user. It has no locks, so no record loses an attempt. */
  #makeRoom(holder: string, meter: LimitMeter, measure: Measure): boolean {
    const all = [...this.#sessions.values()];
    const own = all.reduce((sum, each) => sum + (each.holder === holder ? measure(each) : 0), 0);
    const heaviest = this.#heaviest(measure);
    if (heaviest !== undefined && heaviest.amount > 2 * (own + 1)) {
      const busy = this.#options.lockHolders();
      const idle = all.find((each) => each.holder === heaviest.name && !busy.has(each.memberId));
      if (idle !== undefined) {
        meter.evicted();
        void this.close(idle);
        return true;
      }
    }
    meter.rejected(holder);
    return false;
  }

  #forget(session: ShareSession): void {
    this.#sessions.delete(idOf(session));
    this.#partitionCount -= session.targets.size;
    session.targets.clear();
  }

  #watch(connection: DirectConnection): void {
    if (this.#watched.has(connection)) return;
    this.#watched.add(connection);
    const own = (): ShareSession[] => [...this.#sessions.values()].filter((each) => each.connection === connection);
    connection.holdsLocks = () => own().some(({ memberId }) => this.#options.lockHolders().has(memberId));
    connection.whenClosed(() => {
      for (const session of own()) void this.close(session, 'disconnected');
    });
  }
}

export function keyOf({ topicId, partition }: ShareTarget): string {
  return `${topicId} ${partition}`;
}

function idOf({ groupId, memberId }: Member): string {
  return `${memberId.length} ${memberId}${groupId}`;
}
