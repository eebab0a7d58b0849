import { type AvroType, timeMeaningOf } from '../avro/avro-type.ts';
import { type Conversion, type Misfits, valueConversion } from '../row-shape.ts';
import { scaledText, timeConversion, VARIABLE_SCALE_DECIMAL } from './logical-types.ts';

/** Undefined unless an Avro converter made the type from a time or decimal of Connect or Debezium. */
export function debeziumConversion(type: AvroType, path: string, misfits: Misfits): Conversion | undefined {
  const name = type.attributes['connect.name'];
  if (type.kind !== 'record') {
    const byName = timeMeaningOf({ ...type, attributes: { 'connect.name': name } });
    const isContradicted = timeMeaningOf(type)?.digits !== byName?.digits;
    return isContradicted ? undefined : timeConversion(type.kind, name, path, misfits);
  }
  const fields = type.fields.map((field) => `${field.name} ${field.type.kind}`).join();
  if ((name ?? type.name) !== VARIABLE_SCALE_DECIMAL || fields !== 'scale int,value bytes') return undefined;
  return valueConversion('string', ({ f0, f1 }: { f0: number; f1: Uint8Array }) => scaledText(f1, f0));
}
