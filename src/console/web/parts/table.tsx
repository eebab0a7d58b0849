import type { ComponentChildren, RefObject } from 'preact';
import { useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks';
import { navigate } from '../shell/navigation.ts';

export interface Column<Row> {
  readonly title: string;
  /** `r`: right-aligned number. `w`: hidden below 1180 px. `m`: hidden below 760 px. */
  readonly class?: string;
  /** In pixels. Columns without one share what is left. */
  readonly width?: number;
  cell(row: Row): ComponentChildren;
  /** Makes the column sortable. The first click sorts text ascending and numbers descending. */
  sortBy?(row: Row): string | number;
}

interface Props<Row> {
  columns: readonly Column<Row>[];
  rows: readonly Row[];
  keyOf(row: Row, index: number): string | number;
  /** Where a click on the row, or Enter, leads. */
  href?(row: Row): string;
  /** An alternative to `href`, called when the row is clicked or focused. */
  pick?(row: Row): void;
  isPicked?(row: Row): boolean;
  class?: string;
}

/** Longer tables render only the visible rows. */
const WHOLE_ROWS_MAX = 200;
const SPARE_ROWS = 6;

export function Table<Row>({ columns, rows, keyOf, href, pick, isPicked, class: style = '' }: Props<Row>) {
  const [order, setOrder] = useState<{ title: string; isAscending: boolean }>();
  const sorted = useMemo(() => {
    const by = columns.find(({ title }) => title === order?.title)?.sortBy;
    const sign = order?.isAscending ? 1 : -1;
    return by === undefined ? rows : rows.toSorted((a, b) => sign * (Number(by(a) > by(b)) - Number(by(a) < by(b))));
  }, [rows, order]);
  const body = useRef<HTMLTableSectionElement>(null);
  const isLong = rows.length > WHOLE_ROWS_MAX;
  const { first, count, height } = useRowsInView(body, isLong);
  const from = isLong ? Math.max(0, Math.min(first, rows.length - count)) : 0;
  const shown = isLong ? sorted.slice(from, from + count) : sorted;
  const opens = href !== undefined || pick !== undefined;

  function sort({ title, sortBy }: Column<Row>): void {
    const isText = rows.length > 0 && typeof sortBy?.(rows[0]!) === 'string';
    setOrder({ title, isAscending: order?.title === title ? !order.isAscending : isText });
  }

  function open(row: Row, { target }: Event): void {
    if ((target as Element).closest('a, button') !== null) return;
    pick?.(row);
    if (href !== undefined && !getSelection()?.toString()) navigate(href(row));
  }

  return (
    <table class={`fix ${isLong ? 'long' : ''} ${style}`} aria-rowcount={rows.length + 1}>
      <thead>
        <tr>
          {columns.map((column) => (
            <th
              key={column.title}
              class={column.class}
              style={{ width: column.width && `${column.width}px` }}
              aria-sort={order?.title !== column.title ? undefined : order.isAscending ? 'ascending' : 'descending'}
            >
              {column.sortBy ? (
                <button type="button" onClick={() => sort(column)}>
                  {column.title}
                </button>
              ) : (
                column.title
              )}
            </th>
          ))}
        </tr>
      </thead>
      <tbody ref={body}>
        {isLong && <tr style={{ height: `${from * height}px` }} />}
        {shown.map((row, i) => (
          <tr
            key={keyOf(row, from + i)}
            aria-rowindex={from + i + 2}
            class={isPicked?.(row) ? 'sel' : undefined}
            data-row={opens ? '' : undefined}
            tabIndex={opens ? -1 : undefined}
            onClick={(event) => open(row, event)}
            onFocus={() => pick?.(row)}
          >
            {columns.map((column) => (
              <td key={column.title} class={column.class}>
                {column.cell(row)}
              </td>
            ))}
          </tr>
        ))}
        {isLong && <tr style={{ height: `${(rows.length - from - shown.length) * height}px` }} />}
      </tbody>
    </table>
  );
}

function useRowsInView(body: RefObject<HTMLTableSectionElement | null>, isLong: boolean) {
  const [view, setView] = useState({ first: 0, count: 40, height: 32 });
  useLayoutEffect(() => {
    if (!isLong) return undefined;
    function measure(): void {
      const height = body.current!.rows[2]!.offsetHeight;
      const above = Math.floor(-body.current!.getBoundingClientRect().top / height) - SPARE_ROWS;
      const count = Math.ceil(innerHeight / height) + 2 * SPARE_ROWS + Math.min(0, above);
      setView({ first: Math.max(0, above), count: Math.max(2 * SPARE_ROWS, count), height });
    }
    measure();
    const abort = new AbortController();
    for (const event of ['scroll', 'resize']) addEventListener(event, measure, { signal: abort.signal });
    return () => abort.abort();
  }, [isLong]);
  return view;
}
