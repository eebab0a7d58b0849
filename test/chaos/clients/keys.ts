/** Maps integer keys to partitions, and numbers to record values. */

export interface TopicPartition {
  readonly topic: string;
  readonly partition: number;
}

export class Keys {
  readonly #partitions: TopicPartition[] = [];
  readonly #keys = new Map<string, number>();
  readonly #retired = new Set<number>();

  /** Returns a key per partition. A recreated topic gets new keys. */
  addTopic(topic: string, partitions: number): number[] {
    return Array.from({ length: partitions }, (_, partition) => {
      const key = this.#partitions.push({ topic, partition }) - 1;
      this.#keys.set(`${topic}/${partition}`, key);
      return key;
    });
  }

  /** The topic of these keys is deleted. */
  retire(keys: readonly number[]): void {
    for (const key of keys) this.#retired.add(key);
  }

  /** Excludes deleted topics. */
  get all(): number[] {
    return this.#partitions.map((_, key) => key).filter((key) => !this.#retired.has(key));
  }

  partitionOf(key: number): TopicPartition {
    return this.#partitions[key]!;
  }

  keyOf(topic: string, partition: number): number {
    return this.#keys.get(`${topic}/${partition}`)!;
  }
}

/** The number, padded to `sizeBytes`. */
export function encodeValue(value: number, sizeBytes: number): Buffer {
  const text = `${value}|`;
  return Buffer.from(text.padEnd(sizeBytes, 'x'));
}

/** −1 for bytes that no workload wrote; the checker then calls it never sent. */
export function decodeValue(bytes: Uint8Array | null): number {
  if (bytes === null) return -1;
  const text = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString('latin1');
  const match = /^(\d+)\|x*$/.exec(text);
  return match === null ? -1 : Number(match[1]);
}
