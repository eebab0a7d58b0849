import type { BatchFilter } from '../fetched-pieces.ts';

/** Widens a filter for stored bytes to the batches that have a record to decode, whose text the filter cannot see. */
export function orNamesSchema(filter: BatchFilter | undefined): BatchFilter | undefined {
  return filter && ((records) => filter(records) || mayNameSchema(records));
}

/** Looks at the first byte of each key and value, without decoding the records. */
function mayNameSchema(records: Buffer): boolean {
  let at = 0;
  const varint = (): number => {
    let zigzag = 0;
    for (let factor = 1, byte = 0x80; byte >= 0x80; factor *= 128) {
      byte = records[at++] ?? 0;
      zigzag += (byte & 0x7f) * factor;
    }
    return zigzag % 2 === 0 ? zigzag / 2 : 0;
  };
  const startsWithZero = (): boolean => {
    const length = varint();
    at += length;
    return length > 0 && records[at - length] === 0;
  };
  while (at < records.length) {
    const end = varint() + at;
    // The attributes, and the deltas of timestamp and offset.
    for (let field = 0; field < 3; field++) varint();
    if (startsWithZero() || startsWithZero()) return true;
    at = Math.max(end, at);
  }
  return records.includes('_schema_id');
}
