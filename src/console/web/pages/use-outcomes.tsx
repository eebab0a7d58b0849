import { useEffect, useRef, useState } from 'preact/hooks';
import type { RecordRow } from '../../records/record-row.ts';
import { type AnswerOf, call } from '../api.ts';
import type { Column } from '../parts/table.tsx';
import { isHidden } from '../shell/navigation.ts';

export type Outcome = AnswerOf<'outcomes'>[number];

interface Outcomes {
  /** Empty unless a row was written in a transaction. */
  readonly columns: readonly Column<RecordRow>[];
  of(row: RecordRow): Outcome | undefined;
}

const TICK_MS = 100;
const VALID_MS: Partial<Record<Outcome, number>> = { open: 2000, unknown: 30_000 };
const ASKED_MAX = 1000;

/** Looks up how the transactions of the rows ended, and keeps asking about those that are open. */
export function useOutcomes(topic: string, rows: readonly RecordRow[]): Outcomes {
  const [known] = useState(() => new WeakMap<RecordRow, { outcome: Outcome; dueMs: number }>());
  const [, redraw] = useState({});
  const wanted = useRef(rows);
  wanted.current = rows.filter(({ isTransactional }) => isTransactional);
  const hasAny = wanted.current.length > 0;
  useEffect(() => {
    const abort = new AbortController();
    async function update(): Promise<void> {
      const dueMs = (row: RecordRow): number => known.get(row)?.dueMs ?? 0;
      const due = wanted.current.filter((row) => dueMs(row) <= performance.now()).slice(0, ASKED_MAX);
      if (due.length === 0 || isHidden.value) return;
      const records = due.map(({ partition, offset }) => ({ partition, offset }));
      const outcomes = await call('outcomes', { topic, records }, abort.signal).catch(() => []);
      for (const [i, row] of due.entries()) {
        const outcome = outcomes[i] ?? 'unknown';
        known.set(row, { outcome, dueMs: performance.now() + (VALID_MS[outcome] ?? Number.POSITIVE_INFINITY) });
      }
      redraw({});
    }
    function tick(): void {
      if (hasAny && !abort.signal.aborted) void update().then(() => setTimeout(tick, TICK_MS));
    }
    tick();
    return () => abort.abort();
  }, [topic, hasAny]);

  const of = (row: RecordRow): Outcome | undefined => known.get(row)?.outcome;
  function cell(row: RecordRow) {
    const outcome = of(row);
    const isPlain = outcome === undefined || outcome === 'committed';
    return row.isTransactional && <span class={isPlain ? 'calm' : `tag ${outcome}`}>{outcome ?? 'checking'}</span>;
  }
  return { of, columns: hasAny ? [{ title: 'Transaction', width: 92, cell }] : [] };
}
