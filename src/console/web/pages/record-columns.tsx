import type { ComponentChildren } from 'preact';
import { inWrittenOrder } from '../../../std/printable.ts';
import { whole } from '../../format.ts';
import type { RecordRow } from '../../records/record-row.ts';
import { searchTerms, termPattern } from '../../records/search-terms.ts';
import { Time } from '../parts/marks.tsx';
import type { Column } from '../parts/table.tsx';

export const keyOfRecord = ({ partition, offset }: RecordRow): string => `${partition}:${offset}`;

const MARKS_MAX = 200;

/** Highlights the terms of `sought` in `text`. `plain` renders the parts in between. */
export function marked(
  text: string,
  sought: string,
  plain: (part: string, at: number) => ComponentChildren = (part) => part,
) {
  const terms = searchTerms(sought).map((term) =>
    termPattern(term, (letter) => letter.replace(/[\\^$.*+?()[\]{}|]/, '\\$&')),
  );
  if (terms.length === 0) return plain(text, 0);
  const parts = text.split(new RegExp(`(${terms.join('|')})`, 'i'));
  let end = 0;
  return [...parts.splice(0, 2 * MARKS_MAX), ...(parts.length > 0 ? [parts.join('')] : [])].map((part, i) => {
    end += part.length;
    return i % 2 === 1 ? <mark key={i}>{part}</mark> : plain(part, end - part.length);
  });
}

export function recordColumns(sought: string) {
  const line = (text: string | null) =>
    text === null ? <i class="calm">none</i> : marked(inWrittenOrder(text), sought);
  return {
    time: {
      title: 'Time',
      width: 108,
      cell: ({ timeMs, key }) => (
        <>
          <Time ms={timeMs} precision="milliseconds" />
          {key !== null && <small class="under for-m mono">{line(key)}</small>}
        </>
      ),
    },
    partition: { title: 'Partition', class: 'r m', width: 64, cell: ({ partition }) => partition },
    offset: { title: 'Offset', class: 'r m', width: 108, cell: ({ offset }) => whole(offset) },
    key: { title: 'Key', class: 'k m', width: 108, cell: ({ key }) => line(key) },
    value: {
      title: 'Value',
      class: 'v',
      cell: ({ value, schema }) =>
        value === null ? (
          <i class="calm">tombstone</i>
        ) : (
          <>
            {schema?.version !== undefined && schema.problem === undefined && (
              <span class="version" title={`${schema.subject}, version ${schema.version}`}>
                v{schema.version}
              </span>
            )}
            {line(value)}
          </>
        ),
    },
  } satisfies Record<string, Column<RecordRow>>;
}
