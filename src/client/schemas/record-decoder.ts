/** Replaces keys and values that name a schema with their JSON text. On failure it keeps the bytes, and says why. */
import type { RegistryClient } from '../../admin-api/registry-client.ts';
import type { LogRecord } from '../../kafka-protocol/records.ts';
import type { ParsedSchema } from '../../schemas/parse-schema.ts';
import {
  type FramedPayload,
  type MessageChoice,
  type RecordPart,
  readFraming,
  SCHEMA_ID_HEADERS,
  type SchemaKey,
} from '../../schemas/record-framing.ts';
import type { Clock } from '../../std/environment.ts';
import { messageOf } from '../../std/message-of.ts';
import type { SchemaType } from '../../std/schema-source.ts';
import type { Piece, ReadRecord } from '../consumer/fetched-pieces.ts';
import type { KafkaClient } from '../kafka-client.ts';
import { isRegistryOff, registryOf } from './registry-of.ts';
import { type MessageFlags, TopicSchemaConfigs } from './topic-schema-configs.ts';

export interface SchemaNote {
  readonly id?: number | undefined;
  readonly type?: SchemaType | undefined;
  readonly subject?: string | undefined;
  readonly version?: number | undefined;
  /** Why the bytes are not decoded. */
  readonly problem?: string | undefined;
}

export interface DecodedRecord extends ReadRecord {
  /** Absent if the record names no schema. */
  readonly decoding?: {
    readonly stored: ReadRecord;
    readonly key: SchemaNote | undefined;
    readonly value: SchemaNote | undefined;
  };
}

export interface DecodedPiece extends Piece {
  readonly records: readonly DecodedRecord[];
}

type Found =
  | { readonly schema: ParsedSchema; readonly id: number | undefined; readonly uses: readonly SchemaNote[] }
  | { readonly problem: string; readonly isUnknown: boolean; readonly untilMs: number };

type Decoded = [text?: Uint8Array | undefined, note?: SchemaNote];

interface Framing extends FramedPayload {
  readonly hasHeader: boolean;
}

const SCHEMAS_KEPT_MAX = 1_000;
const PROBLEM_KEPT_MS = 30_000;

export class RecordDecoder {
  readonly #registry: RegistryClient;
  readonly #clock: Clock;
  readonly #configs: TopicSchemaConfigs;
  /** Without it, a cluster that has no registry is no reason for a note. */
  readonly #expectsRegistry: boolean;
  /** A command prints an unnamed Protobuf message by field numbers, so that its output stays JSON. */
  readonly #showsNumbers: boolean;
  readonly #found = new Map<SchemaKey, Found>();
  /** While the registry is off or unavailable, it is not asked for each further id. */
  #outage: Found | undefined;

  constructor(
    client: KafkaClient,
    { expectsRegistry = false, flags }: { expectsRegistry?: boolean; flags?: MessageFlags } = {},
  ) {
    this.#registry = registryOf(client);
    this.#clock = client.clock;
    this.#configs = new TopicSchemaConfigs(client, flags);
    this.#showsNumbers = flags !== undefined;
    this.#expectsRegistry = expectsRegistry;
  }

  async *pieces(pieces: AsyncIterable<Piece>): AsyncGenerator<DecodedPiece> {
    for await (const piece of pieces) yield { ...piece, records: await this.records(piece.topic, piece.records) };
  }

  async records(topic: string, records: readonly ReadRecord[]): Promise<DecodedRecord[]> {
    const decoded: DecodedRecord[] = [];
    for (const stored of records) {
      const key = framingOf(stored, 'key');
      const value = framingOf(stored, 'value');
      if (key === undefined && value === undefined) {
        decoded.push(stored);
        continue;
      }
      const [keyText, keyNote] = key ? await this.#decode(topic, 'key', key) : [];
      const [valueText, valueNote] = value ? await this.#decode(topic, 'value', value) : [];
      const decoding = { stored, key: keyNote, value: valueNote };
      decoded.push({ ...stored, key: keyText ?? stored.key, value: valueText ?? stored.value, decoding });
    }
    return decoded;
  }

  async #decode(topic: string, part: RecordPart, framed: Framing): Promise<Decoded> {
    const found = await this.#find(framed.schema);
    const own = `${topic}-${part}`;
    if ('problem' in found) return decode(framed, found, own);
    const isOutside = (subject: string | undefined): boolean =>
      subject !== undefined && found.uses.length > 0 && found.uses.every((use) => use.subject !== subject);
    // Avro without a prefix can start like one.
    if (part === 'value' && !framed.hasHeader && isOutside(own) && isOutside(await this.#configs.subject(topic)))
      return [undefined, { problem: `Schema ${framed.schema} is no version of the topic's iceberg.schema.subject` }];
    const mayLackIndexes = found.schema.type === 'PROTOBUF' && framed.payload[0] !== 0;
    return decode(
      framed,
      found,
      own,
      mayLackIndexes ? await this.#configs.message(topic, part) : undefined,
      this.#showsNumbers,
    );
  }

  #find(key: SchemaKey): Found | Promise<Found> {
    const nowMs = this.#clock.monotonicMs();
    const known = [this.#found.get(key), this.#outage].find(
      (each) => each && ('schema' in each || each.untilMs > nowMs),
    );
    return known ?? this.#fetch(key);
  }

  async #fetch(key: SchemaKey): Promise<Found> {
    const failed = (problem: string, isUnknown = false): Found => ({
      problem,
      isUnknown,
      untilMs: this.#clock.monotonicMs() + PROBLEM_KEPT_MS,
    });
    let found: Found;
    try {
      const json = await this.#registry.schemaNamed(key);
      if (json === undefined) found = failed(`The registry has no schema ${key}`, true);
      else {
        const id = typeof key === 'number' ? key : json.id;
        const uses =
          id === undefined
            ? []
            : await this.#registry.find<SchemaNote[]>(`/schemas/ids/${id}/versions?deleted=true`).catch(() => []);
        // Loaded only when a record has a schema.
        const { parseSchema } = await import('../../schemas/parse-schema.ts');
        found = { schema: parseSchema(await this.#registry.sourceOf(json)), id, uses: uses ?? [] };
      }
    } catch (error) {
      const isOff = isRegistryOff(error);
      found = failed(isOff && !this.#expectsRegistry ? '' : `Schema ${key} cannot be used. ${messageOf(error)}`);
      if (isOff || !((error as { status?: number }).status! < 500 || (error as Error).name === 'SchemaError'))
        this.#outage = found;
    }
    if (this.#found.size >= SCHEMAS_KEPT_MAX) this.#found.clear();
    this.#found.set(key, found);
    return found;
  }
}

function framingOf(record: LogRecord, part: RecordPart): Framing | undefined {
  const bytes = record[part];
  const header = record.headers.findLast(({ key }) => key === SCHEMA_ID_HEADERS[part])?.value;
  const framed = bytes && readFraming(bytes, header);
  // A key that is a small 64-bit number looks like the id 0.
  return !framed || framed.schema === 0 ? undefined : { ...framed, hasHeader: Boolean(header) };
}

function decode(
  { payload }: FramedPayload,
  found: Found,
  subject: string,
  message?: MessageChoice,
  showsNumbers = false,
): Decoded {
  if ('problem' in found) {
    // Many binary keys start with a zero byte by chance.
    const isWorthTelling = found.problem !== '' && !(found.isUnknown && subject.endsWith('-key'));
    return isWorthTelling ? [undefined, { problem: found.problem }] : [];
  }
  const { schema, id, uses } = found;
  const note = { ...(uses.findLast((use) => use.subject === subject) ?? uses[0]), id, type: schema.type };
  try {
    const json = schema.toJson(payload, message);
    return [Buffer.from(json.startsWith('"') ? (JSON.parse(json) as string) : json), note];
  } catch (error) {
    const numbered = showsNumbers ? schema.toNumberedJson?.(payload, error) : undefined;
    return [numbered === undefined ? undefined : Buffer.from(numbered), { ...note, problem: messageOf(error) }];
  }
}
