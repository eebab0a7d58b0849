/** Writes a data file for the dead-letter table. */
import type { TableSchema } from '../../../../iceberg/table-schema.ts';
import { ParquetWriter } from '../../../../parquet/parquet-writer.ts';
import type { EncodedFile, Reject } from '../encoder.ts';
import { rejectsColumns } from './initial-columns.ts';
import { pageCompression } from './page-codec.ts';
import { expectColumn } from './table-columns.ts';
import { encodedFile, PARTITION_KEY } from './task-output.ts';

export function encodeRejects(schema: TableSchema, rejects: readonly Reject[]): EncodedFile {
  const columns = rejectsColumns().map(({ name, type, required }) => {
    const field = schema.fields.find((candidate) => candidate.name === name);
    if (field === undefined) throw new Error(`The dead-letter table has no column ${name}`);
    return expectColumn(field, { type: type as 'int', nullable: !required });
  });
  const [partitionId, offsetId] = columns.map(({ id }) => id);
  const writer = new ParquetWriter(columns, {
    compression: pageCompression,
    sortedBy: [partitionId!, offsetId!],
    metadata: new Map([[PARTITION_KEY, '[]']]),
  });
  const [partition, offset, timestamp, reason, ...ofRecord] = columns.map((_, index) => index);
  for (const reject of rejects) {
    writer.leaf(partition!).int(reject.partition);
    writer.leaf(offset!).long(reject.offset);
    writer.leaf(timestamp!).bigLong(BigInt(reject.timestampMs) * 1000n);
    writer.leaf(reason!).bytes(Buffer.from(reject.reason));
    for (const [index, bytes] of [reject.key, reject.value, reject.headers].entries()) {
      const leaf = writer.leaf(ofRecord[index]!);
      if (bytes === null) leaf.absent();
      else leaf.bytes(bytes);
    }
    writer.endRow();
  }
  return encodedFile(writer.finish(), []);
}
