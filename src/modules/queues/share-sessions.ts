/** A share session has a member's partitions on this broker. It ends with its connection, which releases the locks. */
import type { DirectConnection, RequestContext } from '../../broker/network/dispatch.ts';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { SHARE_SESSION_EPOCH } from '../../kafka-protocol/messages/share-fetch.ts';
import type { ShareTarget } from '../groups/share/share-calls.ts';

const EPOCH_MAX = 0x7fff_ffff;
/** In all sessions of a broker. */
const PARTITIONS_MAX = 500_000;

export interface Member {
  readonly groupId: string;
  readonly memberId: string;
}

export interface ShareSession extends Member {
  /** By {@link keyOf}. */
  readonly targets: Map<string, ShareTarget>;
  /** That of the next request. */
  epoch: number;
  /** Rotates the first partition. */
  fetches: number;
  connection: DirectConnection | undefined;
}

export class ShareSessions {
  readonly #sessionsMax: number;
  readonly #releaseLocks: (member: Member) => Promise<unknown>;
  readonly #sessions = new Map<string, ShareSession>();
  readonly #watched = new WeakSet<DirectConnection>();
  #partitionCount = 0;

  constructor(sessionsMax: number, releaseLocks: (member: Member) => Promise<unknown>) {
    this.#sessionsMax = sessionsMax;
    this.#releaseLocks = releaseLocks;
  }

  get count(): number {
    return this.#sessions.size;
  }

  get isFull(): boolean {
    return this.count >= this.#sessionsMax;
  }

  /** A member that opens another session keeps its locks. */
  enter(member: Member, epoch: number, { direct }: Pick<RequestContext, 'direct'>): ShareSession | ErrorCode {
    let session = this.#sessions.get(idOf(member));
    if (epoch === SHARE_SESSION_EPOCH.open) {
      if (session !== undefined) this.#forget(session);
      if (this.isFull) return ErrorCode.SHARE_SESSION_LIMIT_REACHED;
      session = { ...member, targets: new Map(), epoch, fetches: 0, connection: direct };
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
    if (this.#partitionCount <= PARTITIONS_MAX) return true;
    void this.close(session);
    return false;
  }

  isOpen(session: ShareSession): boolean {
    return this.#sessions.get(idOf(session)) === session;
  }

  async close(session: ShareSession): Promise<void> {
    if (!this.isOpen(session)) return;
    this.#forget(session);
    await this.#releaseLocks(session);
  }

  #forget(session: ShareSession): void {
    this.#sessions.delete(idOf(session));
    this.#partitionCount -= session.targets.size;
    session.targets.clear();
  }

  #watch(connection: DirectConnection): void {
    if (this.#watched.has(connection)) return;
    this.#watched.add(connection);
    connection.whenClosed(() => {
      for (const session of this.#sessions.values()) if (session.connection === connection) void this.close(session);
    });
  }
}

export function keyOf({ topicId, partition }: ShareTarget): string {
  return `${topicId} ${partition}`;
}

function idOf({ groupId, memberId }: Member): string {
  return `${memberId.length} ${memberId}${groupId}`;
}
