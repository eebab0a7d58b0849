import { type RegistryClient, registryPath, type VersionJson } from '../../admin-api/registry-client.ts';
import { parseSchema } from '../../schemas/parse-schema.ts';
import { type MessageChoice, withFraming } from '../../schemas/record-framing.ts';
import { isJson } from '../../std/is-json.ts';

export interface RecordEncoder {
  readonly version: number;
  /** Throws an error that names the field. */
  encode(text: string): Uint8Array;
}

/** Encodes JSON with a version of a subject, as Confluent's serializers would. */
export async function recordEncoder(
  registry: RegistryClient,
  subject: string,
  version: number | 'latest',
  chooseMessage: () => Promise<MessageChoice>,
): Promise<RecordEncoder> {
  const found = await registry.call<VersionJson>('GET', registryPath`/subjects/${subject}/versions/${version}`);
  const schema = parseSchema(await registry.sourceOf(found));
  const message = schema.type === 'PROTOBUF' ? await chooseMessage() : undefined;
  const payloadOf = (text: string): Uint8Array => {
    try {
      return schema.fromJson(text, message);
    } catch (error) {
      // A string is shown without its quotes, so it is taken without them too.
      if (/^\s*[[{]/.test(text) && isJson(text)) throw error;
      try {
        return schema.fromJson(JSON.stringify(text), message);
      } catch {
        throw error;
      }
    }
  };
  return { version: found.version, encode: (text) => withFraming(found.id, payloadOf(text)) };
}
