import type { ValueType } from '../std/column-types.ts';

export interface ValueColumn {
  /** The Iceberg field id. */
  readonly id: number;
  readonly name: string;
  readonly required: boolean;
  readonly type: ValueType;
}

export interface NestedColumn extends Omit<ValueColumn, 'type'> {
  readonly type: 'struct' | 'list' | 'map';
  /** A struct's fields, of which it has at least one; a list's `element`; or a map's `key` and `value`. */
  readonly children: readonly Column[];
}

export type Column = ValueColumn | NestedColumn;

/** The levels of an entry inside a nested column: a struct that is not null, or an item of a list or map. */
export interface Inside {
  readonly id: number;
  readonly definition: number;
  readonly repetition: number;
}

export interface Leaf {
  readonly id: number;
  readonly type: ValueType;
  readonly path: readonly string[];
  readonly definitionMax: number;
  /** The number of lists and maps around it. */
  readonly repetitionMax: number;
  /** The nested columns around it, outermost first. */
  readonly parents: readonly Inside[];
}

/** The name of the repeated group between a list or map and its children. */
export const REPEATED_GROUPS = { list: 'list', map: 'key_value' } as const;

export function isNested(column: Column): column is NestedColumn {
  return 'children' in column;
}

/** In the order of the column chunks in a row group. */
export function leavesOf(
  columns: readonly Column[],
  path: readonly string[] = [],
  parents: readonly Inside[] = [],
): Leaf[] {
  const { definition: outer = 0, repetition = 0 } = parents.at(-1) ?? {};
  return columns.flatMap((column): Leaf[] => {
    const { id, name } = column;
    const definition = outer + (column.required ? 0 : 1);
    if (!isNested(column)) {
      return [
        { id, type: column.type, path: [...path, name], definitionMax: definition, repetitionMax: repetition, parents },
      ];
    }
    const group = column.type === 'struct' ? [] : [REPEATED_GROUPS[column.type]];
    const inside = { id, definition: definition + group.length, repetition: repetition + group.length };
    return leavesOf(column.children, [...path, name, ...group], [...parents, inside]);
  });
}
