import type { KafkaClient } from '../../../client/kafka-client.ts';
import type { OutgoingRecord } from '../../../client/outgoing-record.ts';
import { recordEncoder } from '../../../client/schemas/record-encoder.ts';
import { registryOf } from '../../../client/schemas/registry-of.ts';
import { type MessageFlags, TopicSchemaConfigs } from '../../../client/schemas/topic-schema-configs.ts';
import { SCHEMA_ID_HEADERS } from '../../../schemas/record-framing.ts';

export interface SchemaEncoding extends MessageFlags {
  /** SUBJECT, or SUBJECT@VERSION. */
  readonly schema?: string;
  readonly keySchema?: string;
}

/** Returns the function that encodes the JSON in a record's key and value, for `flotilla produce`. */
export async function schemaEncoding(
  client: KafkaClient,
  { topic, schema, keySchema, message, keyMessage }: SchemaEncoding & { readonly topic: string },
): Promise<<Record extends OutgoingRecord>(record: Record) => Record> {
  const registry = registryOf(client);
  const configs = new TopicSchemaConfigs(client, { message, keyMessage });
  const [key, value] = await Promise.all(
    (['key', 'value'] as const).map((part) => {
      const named = part === 'key' ? keySchema : schema;
      const [, subject, version] = /^(.+?)(?:@(\d+))?$/s.exec(named ?? '') ?? [];
      return subject === undefined
        ? undefined
        : recordEncoder(registry, subject, version === undefined ? 'latest' : Number(version), () =>
            configs.message(topic, part),
          );
    }),
  );
  // The header of a copied record would override the id in front of the new bytes.
  const outdated = [key && SCHEMA_ID_HEADERS.key, value && SCHEMA_ID_HEADERS.value];
  return (record) => ({
    ...record,
    key: key && record.key ? key.encode(Buffer.from(record.key).toString()) : record.key,
    value: value && record.value ? value.encode(Buffer.from(record.value).toString()) : record.value,
    headers: record.headers?.filter((header) => !outdated.some((name) => name === header.key)),
  });
}
