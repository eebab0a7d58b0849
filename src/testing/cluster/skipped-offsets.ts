import { entryOf } from '../../std/entry-of.ts';

interface Skip {
  readonly endOffset: number;
  readonly byMs: number;
}

/** Where the logs ended when a test skipped time. Timestamps cannot tell, because producers choose them. */
export class SkippedOffsets {
  /** The skips by topic id and partition. */
  readonly #skips = new Map<string, Map<number, Skip[]>>();

  add(topicId: string, partition: number, skip: Skip): void {
    const partitions = entryOf(this.#skips, topicId, () => new Map<number, Skip[]>());
    entryOf(partitions, partition, (): Skip[] => []).push(skip);
  }

  /** The time that has been skipped since this record was stored. */
  readonly at = (topicId: string, partition: number, offset: number): number => {
    const skips = this.#skips.get(topicId)?.get(partition);
    return skips?.reduce((sum, { endOffset, byMs }) => (offset < endOffset ? sum + byMs : sum), 0) ?? 0;
  };
}
