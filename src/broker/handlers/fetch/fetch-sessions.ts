/**
 * A broker's fetch sessions, limited in number and in memory.
 *
 * A session belongs to one connection and ends with it, so no other client can use or close it. Kafka's clients fetch
 * from a broker over one connection, and start a new session when they get FETCH_SESSION_ID_NOT_FOUND.
 */

import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import type { FetchRequest } from '../../../kafka-protocol/messages/fetch.ts';
import type { Clock } from '../../../std/environment.ts';
import type { BrokerConfig } from '../../config/broker-config.ts';
import { clientName, heaviestOf, namePattern } from '../../limits/holders.ts';
import { LimitMeter } from '../../limits/limit-meter.ts';
import type { DirectConnection, RequestContext } from '../../network/dispatch.ts';
import { MemoryBudget } from '../../network/memory-budget.ts';
import { FetchSession } from './fetch-session.ts';
import { FETCH_SESSION_BYTES, FETCH_SESSIONS } from './session-limits.ts';

const ID_MAX = 2 ** 31 - 1;
/** A session that was not used for this long makes room for any other. */
const IDLE_MS = 120_000;
/** One session may take this share of the memory. */
const SHARE_MAX = 0.25;
/** Some clients ask for a new session in every request. After this many in a row, they get one only now and then. */
const UNUSED_MAX = 3;
/** How long a connection is not offered a session after that, or after there was no room. */
const PAUSE_MS = 10_000;

interface Slot {
  readonly holder: string;
  session: FetchSession | undefined;
  usedMs: number;
  /** Sessions opened since the last incremental request. */
  unused: number;
  pausedUntilMs: number;
}

export class FetchSessions {
  readonly memory: MemoryBudget;
  readonly limits: readonly [count: LimitMeter, bytes: LimitMeter];
  readonly #countMax: number;
  readonly #sessionBytesMax: number;
  readonly #clock: Clock;
  readonly #slots = new WeakMap<DirectConnection, Slot>();
  readonly #occupied = new Set<Slot>();
  #lastId = 0;

  constructor(config: BrokerConfig, clock: Clock) {
    this.memory = new MemoryBudget(config['fetch.session.cache.bytes']);
    this.#sessionBytesMax = SHARE_MAX * this.memory.limitBytes;
    this.#countMax = config['max.incremental.fetch.session.cache.slots'];
    this.#clock = clock;
    const nameOf = ({ holder }: Slot): string => holder;
    this.limits = [
      new LimitMeter(FETCH_SESSIONS, clock, () => ({
        used: this.count,
        max: this.#countMax,
        heaviest: () => heaviestOf(this.#occupied, nameOf),
      })),
      new LimitMeter(FETCH_SESSION_BYTES, clock, () => ({
        used: this.memory.usedBytes,
        max: this.memory.limitBytes,
        heaviest: () => heaviestOf(this.#occupied, nameOf, ({ session }) => session!.sizeBytes),
      })),
    ];
  }

  get evictions(): number {
    return this.limits.reduce((sum, { evictions }) => sum + evictions, 0);
  }

  /** Sessions that were asked for, but found no room. */
  get refusals(): number {
    return this.limits.reduce((sum, { rejections }) => sum + rejections, 0);
  }

  /** The limit to which a lack of room is due. */
  get #reached(): LimitMeter {
    const [count, bytes] = this.limits;
    return this.count >= this.#countMax ? count : bytes;
  }

  get count(): number {
    return this.#occupied.size;
  }

  get partitionCount(): number {
    let count = 0;
    for (const { session } of this.#occupied) count += session!.partitionCount;
    return count;
  }

  /** For a full request. Closes the session that it names, and returns a new one if it asks for one and gets it. */
  open(request: FetchRequest, context: RequestContext): FetchSession | undefined {
    const { direct } = context;
    const { sessionId, sessionEpoch } = request;
    if (direct === undefined || this.#countMax === 0 || (sessionId === 0 && sessionEpoch < 0)) return undefined;
    const slot = this.#slotOf(direct, context);
    if (sessionEpoch === 0 || slot.session?.id === sessionId) this.#close(slot);
    const nowMs = this.#clock.monotonicMs();
    if (sessionEpoch < 0 || nowMs < slot.pausedUntilMs || request.topics.length === 0) return undefined;
    if (!this.#makeRoom(FetchSession.bytesFor(request))) {
      this.#reached.rejected(slot.holder);
      slot.pausedUntilMs = nowMs + PAUSE_MS;
      return undefined;
    }
    if (sessionId === 0 && ++slot.unused >= UNUSED_MAX) slot.pausedUntilMs = nowMs + PAUSE_MS;
    this.#lastId = (this.#lastId % ID_MAX) + 1;
    slot.session = new FetchSession(this.#lastId, FetchSession.usesTopicIds(context));
    this.#occupied.add(slot);
    this.#update(slot, request);
    return slot.session;
  }

  /** For an incremental request. Returns its session with the request applied, or the error of the response. */
  resume(request: FetchRequest, context: RequestContext): FetchSession | ErrorCode {
    const slot = context.direct && this.#slots.get(context.direct);
    if (slot?.session?.id !== request.sessionId) return ErrorCode.FETCH_SESSION_ID_NOT_FOUND;
    const { session } = slot;
    if (session.epoch !== request.sessionEpoch) return ErrorCode.INVALID_FETCH_SESSION_EPOCH;
    if (session.usesTopicIds !== FetchSession.usesTopicIds(context)) return ErrorCode.FETCH_SESSION_TOPIC_ID_ERROR;
    slot.unused = 0;
    slot.pausedUntilMs = 0;
    if (FetchSession.bytesFor(request) <= this.#sessionBytesMax) {
      this.#update(slot, request);
      const { usedBytes, limitBytes } = this.memory;
      if (session.sizeBytes <= this.#sessionBytesMax && usedBytes <= limitBytes) return session;
    }
    // It has outgrown its room. The client's next request is a full one, which may displace another session.
    this.#evict(slot);
    return ErrorCode.FETCH_SESSION_ID_NOT_FOUND;
  }

  #slotOf(connection: DirectConnection, { clientId, clientHost, principal }: RequestContext): Slot {
    const known = this.#slots.get(connection);
    if (known !== undefined) return known;
    const holder = clientName({ clientId: namePattern(clientId ?? ''), clientHost, principal });
    const slot: Slot = { holder, session: undefined, usedMs: 0, unused: 0, pausedUntilMs: 0 };
    this.#slots.set(connection, slot);
    connection.whenClosed(() => this.#close(slot));
    return slot;
  }

  #update(slot: Slot, request: FetchRequest): void {
    const session = slot.session!;
    this.memory.release(session.sizeBytes);
    session.update(request);
    this.memory.take(session.sizeBytes);
    slot.usedMs = this.#clock.monotonicMs();
  }

  /** Evicts idle sessions, and then at most one smaller session, which saves less than the new one will. */
  #makeRoom(sizeBytes: number): boolean {
    const fitsWithout = (count: number, bytes: number): boolean =>
      this.count - count < this.#countMax && sizeBytes - bytes <= this.memory.availableBytes;
    if (sizeBytes > this.#sessionBytesMax) return false;
    const idleSinceMs = this.#clock.monotonicMs() - IDLE_MS;
    let smallest: Slot | undefined;
    for (const slot of this.#occupied) {
      if (fitsWithout(0, 0)) return true;
      const { isWaiting, sizeBytes: ownBytes } = slot.session!;
      if (slot.usedMs <= idleSinceMs && !isWaiting) this.#evict(slot);
      else if (ownBytes < (smallest?.session?.sizeBytes ?? sizeBytes) && fitsWithout(1, ownBytes)) smallest = slot;
    }
    if (smallest !== undefined && !fitsWithout(0, 0)) this.#evict(smallest);
    return fitsWithout(0, 0);
  }

  #evict(slot: Slot): void {
    this.#reached.evicted();
    this.#close(slot);
  }

  #close(slot: Slot): void {
    const { session } = slot;
    if (session === undefined) return;
    slot.session = undefined;
    this.#occupied.delete(slot);
    this.memory.release(session.sizeBytes);
    session.close();
  }
}
