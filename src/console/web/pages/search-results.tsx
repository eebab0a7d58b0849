import { useEffect, useMemo, useState } from 'preact/hooks';
import { counted, duration, listed, short, whole } from '../../format.ts';
import type { Query } from '../../links.ts';
import type { SearchReport } from '../../records/search-records.ts';
import { sum } from '../../sum.ts';
import { type InputOf, stream, useAnswer } from '../api.ts';
import { Plot } from '../parts/chart.tsx';
import { Command } from '../parts/command.tsx';
import { Refusal } from '../parts/form.tsx';
import { Empty } from '../parts/layout.tsx';
import { moment } from '../time.ts';
import { ExportButton } from './export-button.tsx';
import { RecordList, type Stops } from './record-list.tsx';

type Search = Omit<InputOf<'search'>, 'limit' | 'rest'>;

interface Progress extends SearchReport {
  readonly tookMs: number;
}

/** Matches before a search pauses. */
const LIMIT = 100;

const offsetsIn = ({ rest }: SearchReport): number => sum(rest, ({ from, to }) => to - from);

function useSearch(search: Search) {
  const [progress, setProgress] = useState<Progress>();
  const [{ isRunning, error }, setState] = useState<{ isRunning: boolean; error?: string }>({ isRunning: true });
  useEffect(() => {
    if (!isRunning) return undefined;
    const abort = new AbortController();
    const startedMs = performance.now() - (progress?.tookMs ?? 0);
    async function run(): Promise<void> {
      for await (const report of stream('search', { ...search, limit: LIMIT, rest: progress?.rest }, abort.signal)) {
        setProgress((last) => ({
          ...report,
          rows: [...(last?.rows ?? []), ...report.rows],
          problems: [...new Set([...(last?.problems ?? []), ...report.problems])],
          reachedMs: report.reachedMs ?? last?.reachedMs,
          searched: (progress?.searched ?? 0) + report.searched,
          tookMs: performance.now() - startedMs,
        }));
      }
      setState({ isRunning: false });
    }
    run().catch(({ message }: Error) => abort.signal.aborted || setState({ isRunning: false, error: message }));
    return () => abort.abort();
  }, [isRunning]);
  return { progress, isRunning, error, toggle: () => setState({ isRunning: !isRunning }) };
}

export function SearchResults({ search, stops, ask }: { search: Search; stops: Stops; ask(changes: Query): void }) {
  const { topic, text, key, field, from, untilMs } = search;
  const isFiltered = Boolean(text || key || field) || untilMs !== undefined;
  const { progress, isRunning, error, toggle } = useSearch(search);
  const [pointed, point] = useState<number>();
  const { answer: histogram } = useAnswer('histogram', progress && { topic });
  const { rows = [], problems = [], reachedMs, searched = 0, tookMs = 0 } = progress ?? {};
  const isDone = progress?.rest.length === 0;
  const isWhole = from === 'newest' || from === 'oldest';

  const bars = useMemo(() => {
    if (!histogram) return undefined;
    const firstMs =
      { newest: isDone ? 0 : reachedMs, oldest: 0, time: search.at, offset: rows[0]?.timeMs }[from] ??
      Number.POSITIVE_INFINITY;
    const lastMs = from === 'newest' || isDone ? Number.POSITIVE_INFINITY : (reachedMs ?? 0);
    const { startMs, stepMs } = histogram;
    // A minimum height keeps small counts visible beside a burst.
    const least = Math.max(...histogram.values.map(Number)) / 8;
    const values = histogram.values.map((count) => count && Math.max(least, count));
    return {
      ...histogram,
      all: values,
      values: values.map((count, i) =>
        startMs + (i + 1) * stepMs > firstMs && startMs + i * stepMs <= lastMs ? count : null,
      ),
    };
  }, [histogram, progress]);

  function reach(): string {
    if (progress === undefined) return isRunning ? 'Searching' : 'Nothing was searched';
    if (isDone)
      return `Searched ${isWhole && problems.length === 0 ? 'all ' : ''}${counted(searched, 'record')} in ${duration(tookMs)}`;
    const time =
      reachedMs === undefined ? '' : ` ${from === 'newest' ? 'back' : 'up'} to ${moment(reachedMs, 'seconds')}`;
    return `Searched${time}: ${short(searched)} of up to ${counted(searched + offsetsIn(progress), 'record')}`;
  }

  const more = !isDone && (
    <button type="button" class="l" onClick={toggle}>
      {isRunning ? 'Stop' : isFiltered ? 'Continue' : 'Show more'}
    </button>
  );
  return (
    <>
      <div class="histogram">
        {bars && (
          <Plot
            hasBars
            label="Records of the last 24 hours, dark where searched"
            curve={bars}
            second={bars.all}
            height={62}
            top={(largest) => largest || 1}
            point={point}
            pick={(ms) =>
              ask({ from: 'time', at: `${ms}`, ...(untilMs !== undefined && untilMs <= ms && { until: '' }) })
            }
          />
        )}
      </div>
      <div class="prog">
        <span role="status">{reach()}</span>
        {progress && (
          <b>
            {whole(rows.length)} {isFiltered ? 'found' : 'shown'}
          </b>
        )}
        {more}
        <ExportButton search={search} rows={rows} />
        {histogram && (
          <span class="m last">
            {pointed === undefined
              ? 'Click a time to start there'
              : `${counted(histogram.values[pointed] ?? 0, 'offset')} at ${moment(histogram.startMs + pointed * histogram.stepMs)}`}
          </span>
        )}
      </div>
      <Refusal text={error} />
      {problems.length > 0 && <p class="partial">{listed(problems)}.</p>}
      {rows.length > 0 && (
        <RecordList
          topic={topic}
          rows={rows}
          sought={text}
          stops={stops}
          opensFirst={from === 'offset' || innerWidth > 1180}
        />
      )}
      {rows.length >= LIMIT && <p class="below">{more}</p>}
      {isDone && rows.length === 0 && problems.length === 0 && (
        <Empty title={`${nothingFound(search)}${isWhole ? '' : ' from there on'}`}>
          {searched === 0 && isWhole && <Command words={['produce', { operand: topic }]} />}
          <div class="row">
            <button type="button" class="b" onClick={() => ask({ live: '1' })}>
              Watch for it live
            </button>
            {(isFiltered || !isWhole) && (
              <button
                type="button"
                class="b"
                onClick={() => ask({ text: '', key: '', field: '', from: '', at: '', until: '', partition: '' })}
              >
                Show all records
              </button>
            )}
          </div>
        </Empty>
      )}
    </>
  );
}

function nothingFound({ text, key, field, untilMs }: Search): string {
  const conditions = [
    text && `contains “${text}”`,
    key && `has the key “${key}”`,
    field && `has the field ${field}`,
    untilMs !== undefined && `is older than ${moment(untilMs, 'seconds')}`,
  ].filter(Boolean);
  return conditions.length === 0 ? 'There is no record' : `No record ${conditions.join(' and ')}`;
}
