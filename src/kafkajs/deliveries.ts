/**
 * The bug: the offsets in a transaction do not say which member of the group has read their records. A member that has
 * lost its partitions can therefore commit its work a second time.
 *
 * Here consumers note under which generation they have fetched each batch, and producers send that along (KIP-447).
 */
import { AsyncLocalStorage } from 'node:async_hooks';

/** A consumer's membership from one join, or return to its committed offsets, to the next. */
export interface Generation {
  readonly memberId: string;
  readonly generationId: number;
  /** Its offsets cannot be committed, and its consumer goes back to those that are. */
  isVoid: boolean;
  /** For a transaction that was fenced, or whose outcome is unknown. */
  void(): void;
}

/** The records of one partition that a consumer has given to its handler in one generation. */
export interface Delivery {
  readonly generation: Generation;
  firstOffset: number;
  endOffset: number;
  /** The handler is running. */
  isOpen: boolean;
  /** When its latest batch began. */
  beganMs: number;
  /** What a transaction has last committed. */
  committedOffset: number | undefined;
  committed(offset: number): void;
}

export interface Reader {
  readonly groupId: string;
  readonly clusterId: string | null | undefined;
  deliveriesOf(topic: string, partition: number): readonly Delivery[];
}

export interface Writer {
  /** Ends a transaction that this producer's id has left open, unless one is in use. */
  release(): void;
  /** Aborts the transaction in use, if it has offsets of this generation. */
  abandon(generation: Generation): void;
}

interface Clients {
  /** The consumers that have got a batch since the application last stopped them. */
  readonly readers: Set<Reader>;
  /** The connected producers with a transactional id. */
  readonly writers: Set<Writer>;
  readonly handling: AsyncLocalStorage<Delivery>;
}

/** The preload and the class are separate bundles, and an application may use both. */
const CLIENTS = Symbol.for('flotilla.kafkajs.clients');
const globals = globalThis as { [CLIENTS]?: Clients };
globals[CLIENTS] ??= { readers: new Set(), writers: new Set(), handling: new AsyncLocalStorage() };

export const clients: Clients = globals[CLIENTS];

/** The generation of the running handler that is calling. A timer may outlive the handler that has started it. */
export function callersGeneration(): Generation | undefined {
  const delivery = clients.handling.getStore();
  return delivery?.isOpen ? delivery.generation : undefined;
}

/** Which of a partition's deliveries an offset comes from. Of two running handlers, the older may have been replaced. */
export function sourceOf(
  offset: number,
  deliveries: readonly Delivery[],
  caller: Generation | undefined,
): Delivery | undefined {
  const covering = deliveries
    .filter(({ firstOffset, endOffset }) => firstOffset < offset && offset <= endOffset)
    .sort((a, b) => a.beganMs - b.beganMs);
  return (
    deliveries.find(({ generation }) => generation === caller) ??
    covering.find(({ isOpen }) => isOpen) ??
    covering.at(-1)
  );
}
