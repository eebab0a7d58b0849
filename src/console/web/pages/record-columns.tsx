import { whole } from '../../format.ts';
import type { RecordRow } from '../../records/record-row.ts';
import { Time } from '../parts/marks.tsx';
import type { Column } from '../parts/table.tsx';

export const keyOfRecord = ({ partition, offset }: RecordRow): string => `${partition}:${offset}`;

const MARKS_MAX = 200;

/** Highlights `sought` in `text`. */
export function marked(text: string, sought: string) {
  if (sought === '') return text;
  const parts = text.split(new RegExp(`(${sought.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&')})`, 'i'));
  return [
    ...parts.splice(0, 2 * MARKS_MAX).map((part, i) => (i % 2 === 1 ? <mark key={i}>{part}</mark> : part)),
    parts.join(''),
  ];
}

export function recordColumns(sought: string) {
  const line = (text: string | null) => (text === null ? <i class="calm">none</i> : marked(text, sought));
  return {
    time: { title: 'Time', width: 108, cell: ({ timeMs }) => <Time ms={timeMs} precision="milliseconds" /> },
    partition: { title: 'Partition', class: 'r m', width: 64, cell: ({ partition }) => partition },
    offset: { title: 'Offset', class: 'r m', width: 108, cell: ({ offset }) => whole(offset) },
    key: { title: 'Key', class: 'k m', width: 108, cell: ({ key }) => line(key) },
    value: { title: 'Value', class: 'v', cell: ({ value }) => line(value) },
  } satisfies Record<string, Column<RecordRow>>;
}
