import { type ReadOptions, type ReadRange, readPartitions } from '../../client/consumer/read-partitions.ts';
import type { KafkaClient } from '../../client/kafka-client.ts';
import { orNamesSchema } from '../../client/schemas/or-names-schema.ts';
import { type DecodedPiece, RecordDecoder } from '../../client/schemas/record-decoder.ts';
import { entryOf } from '../../std/entry-of.ts';

/** Each user has a client, and so a cache with only the schemas that this user may read. */
const decoders = new WeakMap<KafkaClient, RecordDecoder>();

/** Like {@link readPartitions}, with JSON text in place of each key and value that names a schema. */
export function readDecoded(
  client: KafkaClient,
  ranges: readonly ReadRange[],
  options: ReadOptions,
): AsyncGenerator<DecodedPiece> {
  const decoder = entryOf(decoders, client, () => new RecordDecoder(client));
  return decoder.pieces(readPartitions(client, ranges, { ...options, mayMatch: orNamesSchema(options.mayMatch) }));
}
