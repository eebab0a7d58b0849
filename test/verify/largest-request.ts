/** Requests as large as a broker allows, made from the schema of an API. */
import type { AnyApi } from '../../src/kafka-protocol/api.ts';
import { ELEMENTS_MAX, STRING_BYTES_MAX, ZERO_UUID } from '../../src/kafka-protocol/byte-reader.ts';
import { type Fields, type FieldType, includesVersion } from '../../src/kafka-protocol/schema.ts';

/** The name of the topic, the group and the transactional id that exist. */
export const KNOWN = 'known';

/**
 * What fills the array. repeated: one thing that exists. distinct: names that do not, as long as the request's size
 * allows. echoed: the same, below one name of the largest length, which error messages may quote. long: few names of
 * the largest length, which differ only at their ends.
 */
export type Filling = 'repeated' | 'distinct' | 'echoed' | 'long';

export interface LargestRequest {
  readonly version: number;
  /** The array that is filled, such as `topics.partitions`. */
  readonly path: string;
  readonly filling: Filling;
  body(topicId: string): object;
}

/** Below socket.request.max.bytes, with room for the fields that are no strings. */
const TEXT_BYTES = 80 * 2 ** 20;
const TOPIC_NAME_LENGTH_MAX = 249;
const TEXTS: Readonly<Record<string, string | null>> = { memberId: '', groupInstanceId: null };
const NUMBERS: Readonly<Record<string, number>> = {
  acks: -1,
  timeoutMs: 30_000,
  resourceType: 2,
  patternType: 3,
  patternTypeFilter: 1,
  resourceTypeFilter: 1,
  operation: 3,
  permissionType: 3,
  numPartitions: -1,
  replicationFactor: -1,
  replicaId: -1,
  currentLeaderEpoch: -1,
  generationId: -1,
  generationIdOrMemberEpoch: -1,
  sessionEpoch: -1,
  sessionTimeoutMs: 10_000,
  rebalanceTimeoutMs: 10_000,
  maxBytes: 2 ** 30,
  partitionMaxBytes: 2 ** 30,
};

/** For each array of the API, in the newest version that has it. */
export function largestRequests(api: AnyApi, batch: Uint8Array): LargestRequest[] {
  const { fields } = api.request as unknown as { fields: Fields };
  const arrays = new Map<string, { version: number; element: FieldType }>();
  for (let version = api.versions.min; version <= api.versions.max; version++) {
    for (const [path, element] of arraysIn(fields, version, '')) arrays.set(path, { version, element });
  }
  return [...arrays].flatMap(([path, { version, element }]) => {
    const strings = count(element, version, (type) => type.kind === 'string');
    const elements = 1 + count(element, version, (type) => type.kind === 'array');
    const fillings: Filling[] = ['repeated', 'distinct'];
    if (path.includes('.')) fillings.push('echoed');
    if (strings > 0) fillings.push('long');
    return fillings.map((filling) => {
      const most = Math.floor((ELEMENTS_MAX - 100) / elements) - (filling === 'echoed' ? 30_000 : 0);
      const length = filling === 'long' ? Math.floor(TEXT_BYTES / STRING_BYTES_MAX / strings) : most;
      const shared = Math.min(TOPIC_NAME_LENGTH_MAX, Math.floor(TEXT_BYTES / length / strings));
      const nameLength = filling === 'long' ? STRING_BYTES_MAX : shared;
      let topicId = ZERO_UUID;
      /** `index` is undefined outside the filled array. */
      const value = (type: FieldType, at: string, name: string, index: number | undefined): unknown => {
        const own = filling === 'repeated' ? undefined : index;
        switch (type.kind) {
          case 'struct':
            return Object.fromEntries(
              fieldsOf(type.fields, version).map(([key, inner]) => [key, value(inner, `${at}.${key}`, key, index)]),
            );
          case 'array':
            if (at === `.${path}`) return Array.from({ length }, (_, each) => value(type.element, at, name, each));
            // These must be empty for the request to have its largest effect.
            if (/^(assignments|configs|configurationKeys)$/.test(name) && !`.${path}`.startsWith(at)) return [];
            return [value(type.element, at, name, index)];
          case 'string':
          case 'text':
            if (index === undefined && Object.hasOwn(TEXTS, name)) return TEXTS[name];
            if (name === 'transactionalId' && api.name === 'Produce') return null;
            if (own !== undefined) return `${own}`.padStart(nameLength, 'x');
            return filling === 'echoed' ? 'x'.repeat(STRING_BYTES_MAX) : KNOWN;
          case 'uuid':
            return topicId;
          case 'bool':
            return name !== 'allowAutoTopicCreation' || filling === 'distinct';
          case 'bytes':
          case 'records':
            return batch;
          default:
            return NUMBERS[name] ?? (type.kind === 'int32' ? (own ?? 0) : 0);
        }
      };
      const body = (knownId: string): object => {
        if (api.name === 'Fetch') topicId = knownId;
        return value({ kind: 'struct', fields }, '', '', undefined) as object;
      };
      return { version, path, filling, body };
    });
  });
}

function fieldsOf(fields: Fields, version: number): [string, FieldType][] {
  return Object.entries(fields)
    .filter(([, { versions }]) => includesVersion(versions, version))
    .map(([name, { type }]) => [name, type]);
}

function arraysIn(fields: Fields, version: number, prefix: string): [path: string, element: FieldType][] {
  return fieldsOf(fields, version).flatMap(([name, type]) => {
    const inner = type.kind === 'array' ? type.element : type;
    const nested = inner.kind === 'struct' ? arraysIn(inner.fields, version, `${prefix}${name}.`) : [];
    return type.kind === 'array' ? [[prefix + name, inner] as [string, FieldType], ...nested] : nested;
  });
}

function count(type: FieldType, version: number, matches: (type: FieldType) => boolean): number {
  const inner =
    type.kind === 'struct'
      ? fieldsOf(type.fields, version).map(([, each]) => each)
      : type.kind === 'array'
        ? [type.element]
        : [];
  return inner.reduce((sum, each) => sum + count(each, version, matches), Number(matches(type)));
}
