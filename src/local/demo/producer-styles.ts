/** The ways in which applications use a kafkajs producer. The demo and the chaos tests run all of them side by side. */

export interface ProducerStyle {
  readonly name: string;
  readonly isKeyed?: true;
  readonly isIdempotent?: true;
  readonly isCompressed?: true;
  /** Uses sendBatch() over two topics. */
  readonly isBatch?: true;
  readonly isTransactional?: true;
  /** Sends in flight at a time. 1: each is awaited. */
  readonly senders: number;
}

export const PRODUCER_STYLES: readonly ProducerStyle[] = [
  { name: 'keyed-idempotent', isKeyed: true, isIdempotent: true, senders: 1 },
  {
    name: 'keyed-idempotent-gzip-batch',
    isKeyed: true,
    isIdempotent: true,
    isCompressed: true,
    isBatch: true,
    senders: 1,
  },
  { name: 'keyless-idempotent', isIdempotent: true, senders: 1 },
  { name: 'concurrent-idempotent', isKeyed: true, isIdempotent: true, senders: 4 },
  { name: 'keyed-default', isKeyed: true, senders: 1 },
  { name: 'keyless-default-batch', isBatch: true, senders: 1 },
  { name: 'transactional', isKeyed: true, isIdempotent: true, isTransactional: true, senders: 1 },
];

/** Whether acknowledged records are stored exactly once and in order. Other styles may produce duplicates. */
export function isExactlyOnce({ isKeyed, isIdempotent, senders }: ProducerStyle): boolean {
  return isKeyed === true && isIdempotent === true && senders === 1;
}

/**
 * 1, 61 and a random count in turn. A count that the number of partitions divides would give a retry of keyless records
 * the same partitions again, and hide what happens when it gets others. `random` lies in [0, 1).
 */
export function recordsInSend(turn: number, random: number): number {
  return [1, 61, 2 + Math.floor(random * 70)][turn % 3]!;
}
