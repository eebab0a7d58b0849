/** How the values of each type are stored. Iceberg's specification chooses for decimals by their precision. */
import { toBigEndian } from '../std/big-endian.ts';
import { decimalOf, type ValueType } from '../std/column-types.ts';

export type Storage = 'boolean' | 'int' | 'long' | 'float' | 'double' | 'binary' | 'fixed';

export function storageOf(type: ValueType): Storage {
  switch (type) {
    case 'boolean':
    case 'int':
    case 'long':
    case 'float':
    case 'double':
    case 'binary':
      return type;
    case 'date':
      return 'int';
    case 'timestamp':
    case 'timestamptz':
      return 'long';
    case 'string':
      return 'binary';
    default: {
      const { precision } = decimalOf(type)!;
      return precision <= 9 ? 'int' : precision <= 18 ? 'long' : 'fixed';
    }
  }
}

/** The size of a number. It has no meaning for booleans and bytes. */
export function widthOf(type: ValueType): number {
  const storage = storageOf(type);
  if (storage === 'fixed') return toBigEndian(10n ** BigInt(decimalOf(type)!.precision) - 1n).length;
  return storage === 'int' || storage === 'float' ? 4 : 8;
}
