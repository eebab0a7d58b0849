/**
 * The durable record of the starts of peers' stores. A store that returns with a lower or reused start counter was
 * restored from an old image. It may have lost a vote or acknowledged entries, so its peers must reject it.
 */

export interface StoreStart {
  /** Grows with each start. */
  readonly session: number;
  /** Hex of 8 random bytes, new for each start: tells two starts with the same counter apart. */
  readonly incarnation: string;
}

export interface PeerSessions {
  /** The store's latest accepted start. `storeId` is hex. */
  highest(storeId: string): StoreStart | undefined;
  /** Resolves once `start` or a later one is durable. Rejects if the disk fails, and the broker must then stop. */
  record(storeId: string, start: StoreStart): Promise<void>;
}

/** Why a start must be refused, given the latest one accepted; undefined if it is that one or a later one. */
export function refuseStart(start: StoreStart, highest: StoreStart | undefined): string | undefined {
  if (highest === undefined || start.session > highest.session) return undefined;
  if (start.session === highest.session && start.incarnation === highest.incarnation) return undefined;
  return `its start counter is ${start.session}, but start ${highest.session} was seen before: the directory was restored from an old copy`;
}
