import { useEffect, useMemo, useState } from 'preact/hooks';
import type { RecordRow } from '../../records/record-row.ts';
import type { DataOf } from '../../views/views.ts';
import { type Column, Table } from '../parts/table.tsx';
import { keyOfRecord, recordColumns } from './record-columns.tsx';
import { RecordPanel } from './record-panel.tsx';
import { useOutcomes } from './use-outcomes.tsx';

export type Stops = DataOf<'messages'>['stops'];

/** A consumer that commits once per poll may be failing up to this many records after its committed offset. */
const POLL_RECORDS = 500;

interface Props {
  topic: string;
  rows: readonly RecordRow[];
  sought: string;
  stops: Stops;
  opensFirst?: boolean;
  /** Reports whether the user is hovering over the rows or reading one, so that live updates should pause. */
  hold?(isHeld: boolean): void;
}

export function RecordList({ topic, rows, sought, stops, opensFirst, hold }: Props) {
  const [picked, pick] = useState(opensFirst ? rows[0] : undefined);
  const [isPointed, setPointed] = useState(false);
  useEffect(() => hold?.(isPointed || picked !== undefined), [isPointed, picked]);
  const columns = useMemo(() => Object.values<Column<RecordRow>>(recordColumns(sought)), [sought]);
  const outcomes = useOutcomes(topic, rows);
  // Rows are keyed by index, so only their text changes when records stream in.
  return (
    <div class={picked && 'split'}>
      <div onPointerEnter={() => setPointed(true)} onPointerLeave={() => setPointed(false)}>
        <Table
          class="msgs"
          columns={columns.toSpliced(-2, 0, ...outcomes.columns)}
          rows={rows}
          keyOf={(_, index) => index}
          pick={pick}
          isPicked={(row) => row === picked}
        />
      </div>
      {picked && (
        <RecordPanel
          key={keyOfRecord(picked)}
          topic={topic}
          row={picked}
          outcome={outcomes.of(picked)}
          sought={sought}
          groups={stops.filter(
            ({ partition, offset, isStuck }) =>
              partition === picked.partition &&
              offset <= picked.offset &&
              picked.offset - offset < (isStuck ? POLL_RECORDS : 1),
          )}
          close={() => pick(undefined)}
        />
      )}
    </div>
  );
}
