/** Avro's bytes have no names or tags, so two schemas may read the same bytes as different values. */
import { jsonText } from '../exact-json.ts';
import { type AvroType, branchName } from './avro-type.ts';

/** Whether two schemas read all bytes alike, never both read the same bytes, or must be compared for each record. */
export type Overlap = 'same' | 'none' | 'unknown';

export function avroOverlap(one: AvroType, other: AvroType): Overlap {
  if (one.kind !== 'record' || other.kind !== 'record') return 'unknown';
  const [short, long] = one.fields.length <= other.fields.length ? [one, other] : [other, one];
  const [some, all] = [short, long].map(({ fields }) => {
    const seen = new Map<AvroType, number>();
    return fields.map(({ name, type }) => JSON.stringify([name, outline(type, seen)]));
  });
  if (some!.some((field, at) => field !== all![at])) return 'unknown';
  const added = long.fields.slice(short.fields.length);
  if (added.length === 0) return 'same';
  // A value must fill its bytes exactly, and every other kind takes at least one.
  return added.some(({ type }) => !['null', 'record', 'fixed'].includes(type.kind)) ? 'none' : 'unknown';
}

function outline(type: AvroType, seen: Map<AvroType, number>): unknown {
  if (seen.has(type)) return seen.get(type);
  if ('name' in type) seen.set(type, seen.size);
  return [
    branchName(type),
    jsonText({ ...type.attributes, doc: undefined }),
    'size' in type && type.size,
    'symbols' in type && type.symbols,
    'items' in type && outline(type.items, seen),
    'branches' in type && type.branches.map((branch) => outline(branch, seen)),
    'fields' in type && type.fields.map((field) => [field.name, outline(field.type, seen)]),
  ];
}
