import { SegmentedLog } from './segmented-log.ts';
import { storedLastOffsetDelta } from './stored-batch.ts';

/** Assigns offsets and stores nothing. */
export class CountingLog extends SegmentedLog {
  override append(source: Uint8Array, at: number): number {
    const { startOffset, endOffset, epochs } = this;
    this.reset(startOffset, endOffset + storedLastOffsetDelta(source, at) + 1, epochs, []);
    return endOffset;
  }
}
