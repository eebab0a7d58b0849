/** Whether programs that are built from one .proto file can read the messages of another, by Confluent's rules. */
import { type DescField, type DescFile, type DescMessage, ScalarType } from '@bufbuild/protobuf';
import { FeatureSet_FieldPresence } from '@bufbuild/protobuf/wkt';
import type { Sides, Verdict } from '../verdict.ts';

/** Types that have the same encoding. Enums belong to the first. */
const FAMILIES: readonly (readonly ScalarType[])[] = [
  [ScalarType.INT32, ScalarType.INT64, ScalarType.UINT32, ScalarType.UINT64, ScalarType.BOOL],
  [ScalarType.SINT32, ScalarType.SINT64],
  [ScalarType.FIXED32, ScalarType.SFIXED32],
  [ScalarType.FIXED64, ScalarType.SFIXED64],
  [ScalarType.STRING, ScalarType.BYTES],
  [ScalarType.FLOAT],
  [ScalarType.DOUBLE],
];

export function compareProto(reader: DescFile, writer: DescFile, sides: Sides): Verdict {
  const { reader: here, writer: there } = sides;
  const problems: string[] = [];
  const compared = new Set<DescMessage>();

  function compareAll(read: readonly DescMessage[], written: readonly DescMessage[]): void {
    const byName = new Map(read.map((message) => [message.name, message]));
    for (const message of written) {
      const match = byName.get(message.name);
      if (match === undefined) {
        problems.push(`Message ${message.typeName} is in ${there}, but not in ${here}. Both must have it`);
      } else {
        compareMessages(match, message);
        compareAll(match.nestedMessages, message.nestedMessages);
      }
    }
  }

  function compareMessages(read: DescMessage, written: DescMessage): void {
    if (compared.size === compared.add(written).size) return;
    const readFields = fieldsByNumber(read);
    const writtenFields = fieldsByNumber(written);
    for (const field of read.fields) {
      const match = writtenFields.get(field.number);
      if (match !== undefined) compareFields(field, match);
      if (isRequired(field) && !isRequired(match)) problems.push(requiredOnlyIn(field, here));
    }
    // A oneof that was renamed is recognized by its fields.
    const kept = new Set<DescField['oneof']>(
      written.oneofs.filter(
        ({ name, fields }) =>
          read.oneofs.some((oneof) => oneof.name === name) ||
          fields.some(({ number }) => readFields.get(number)?.oneof !== undefined),
      ),
    );
    for (const field of written.fields) {
      const match = readFields.get(field.number);
      if (isRequired(field) && match === undefined) problems.push(requiredOnlyIn(field, there));
      // The reader would take the oneof for unset.
      if (match === undefined && kept.has(field.oneof)) {
        problems.push(
          `${nameOf(field)} is in oneof ${field.oneof!.name} in ${there}, but not in ${here}. Both must have it`,
        );
      }
    }
    for (const oneof of read.oneofs) {
      const known = oneof.fields.flatMap(({ number }) => writtenFields.get(number) ?? []);
      const moved = known.filter((field) => field.oneof === undefined);
      // The writer can set fields together, of which the reader would keep only the last.
      if (new Set(known.map((field) => field.oneof ?? field)).size < 2) continue;
      const names = (moved.length > 0 ? moved : known).map(nameOf).join(', ');
      problems.push(`Oneof ${oneof.name} of ${here} takes in ${names} of ${there}. Use new field numbers in the oneof`);
    }
  }

  function compareFields(read: DescField, written: DescField): void {
    const isRepeated = ({ fieldKind }: DescField): boolean => fieldKind === 'list' || fieldKind === 'map';
    const isNumeric = read.message === undefined && familyOf(read) !== FAMILIES[4];
    if (encodingOf(read) !== encodingOf(written) || (isNumeric && isRepeated(read) !== isRepeated(written))) {
      const fix = 'Keep its type, and add a field with a new number';
      problems.push(`${nameOf(written)} is ${typeText(written)} in ${there}, but ${typeText(read)} in ${here}. ${fix}`);
    } else if (read.message !== undefined && written.message !== undefined)
      compareMessages(read.message, written.message);
  }

  const [readPackage, writtenPackage] = [reader, writer].map(({ proto }) => proto.package || 'unset');
  if (readPackage === writtenPackage) compareAll(reader.messages, writer.messages);
  else problems.push(`The package is ${writtenPackage} in ${there}, but ${readPackage} in ${here}. Keep the package`);
  return { problems, warnings: [] };
}

function fieldsByNumber({ fields }: DescMessage): Map<number, DescField> {
  return new Map(fields.map((field) => [field.number, field]));
}

function isRequired(field: DescField | undefined): boolean {
  return field?.presence === FeatureSet_FieldPresence.LEGACY_REQUIRED;
}

function requiredOnlyIn(field: DescField, side: string): string {
  return `${nameOf(field)} is required in ${side} only. Required fields can be neither added nor removed`;
}

function familyOf({ scalar = ScalarType.INT32 }: { readonly scalar: ScalarType | undefined }): readonly ScalarType[] {
  return FAMILIES.find((family) => family.includes(scalar))!;
}

function encodingOf(field: DescField): string {
  const value = field.message?.typeName ?? `${familyOf(field)}`;
  return field.fieldKind === 'map' ? `map ${familyOf({ scalar: field.mapKey })} ${value}` : value;
}

function typeText(field: DescField): string {
  const value = (field.message ?? field.enum)?.typeName ?? ScalarType[field.scalar!].toLowerCase();
  if (field.fieldKind === 'map') return `map<${ScalarType[field.mapKey].toLowerCase()}, ${value}>`;
  return field.fieldKind === 'list' ? `repeated ${value}` : value;
}

function nameOf({ parent, name, number }: DescField): string {
  return `${parent.name}.${name} (field ${number})`;
}
