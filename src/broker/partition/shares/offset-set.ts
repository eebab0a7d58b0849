import type { Layout } from '../../calls/binary.ts';
import { OffsetRanges } from './offset-ranges.ts';

/** A count (int32), and that many ranges (from int64 | to int64). */
export const offsetSet: Layout<OffsetRanges<true>> = {
  write(writer, { all }) {
    writer.int32(all.length);
    for (const { from, to } of all) {
      writer.int64(from);
      writer.int64(to);
    }
  },
  read(reader) {
    const offsets = new OffsetRanges<true>();
    for (let left = reader.int32(); left > 0; left--) offsets.set({ from: reader.int64(), to: reader.int64() }, true);
    return offsets;
  },
};
