import { useEffect, useRef, useState } from 'preact/hooks';
import { counted, whole } from '../../format.ts';
import type { LiveReport } from '../../records/follow-records.ts';
import { type InputOf, stream } from '../api.ts';
import { Refusal } from '../parts/form.tsx';
import { Mark } from '../parts/marks.tsx';
import { isHidden } from '../shell/navigation.ts';
import { ExportButton } from './export-button.tsx';
import { RecordList, type Stops } from './record-list.tsx';

const KEPT = 500;

/** Pauses while the page is hidden, and then resumes where it stopped. */
function useLive(selection: InputOf<'live'>) {
  const [report, setReport] = useState<LiveReport>();
  const [{ isOn, error }, setState] = useState<{ isOn: boolean; error?: string }>({ isOn: true });
  const isReading = !isHidden.use() && isOn;
  useEffect(() => {
    if (!isReading) return undefined;
    const abort = new AbortController();
    let frame = 0;
    async function run(): Promise<void> {
      let { rows = [], seen = 0, matched = 0 } = report ?? {};
      for await (const news of stream('live', { ...selection, next: report?.next }, abort.signal)) {
        rows = [...news.rows, ...rows].slice(0, KEPT);
        cancelAnimationFrame(frame);
        frame = requestAnimationFrame(() =>
          setReport({ ...news, rows, seen: seen + news.seen, matched: matched + news.matched }),
        );
      }
      throw new Error('The console closed the stream');
    }
    run().catch(({ message }: Error) => abort.signal.aborted || setState({ isOn: false, error: message }));
    return () => {
      abort.abort();
      cancelAnimationFrame(frame);
    };
  }, [isReading]);
  return { report, isOn, error, toggle: () => setState({ isOn: !isOn }) };
}

export function LiveRecords({ selection, stops }: { selection: InputOf<'live'>; stops: Stops }) {
  const { report, isOn, error, toggle } = useLive(selection);
  const [isHeld, hold] = useState(false);
  const shown = useRef(report);
  if (!isHeld || !shown.current?.rows.length) shown.current = report;
  const { rows = [], matched: shownUpTo = 0 } = shown.current ?? {};
  const { seen = 0, matched = 0, problem } = report ?? {};
  return (
    <>
      <div class="prog">
        <span>
          <Mark level="fine" />
          <b>{isOn ? (report ? 'Live.' : 'Connecting.') : 'Stopped.'}</b>{' '}
          {(selection.text || selection.key || selection.field) && `${counted(matched, 'match', 'matches')} among `}
          {counted(seen, 'new record')}
          {matched > KEPT && `, showing the newest ${KEPT}`}
        </span>
        {matched > shownUpTo && <b class="watch-t">Paused, {whole(matched - shownUpTo)} new</b>}
        <span class="m last">Hover over rows to pause</span>
        <button type="button" class="l" aria-keyshortcuts="Space" onClick={toggle}>
          {isOn ? 'Stop' : 'Resume'}
        </button>
        <ExportButton isLive search={{ ...selection, from: 'oldest', at: 0 }} rows={rows} />
      </div>
      <Refusal text={error} />
      {problem && <p class="partial">{problem}.</p>}
      <RecordList topic={selection.topic} rows={rows} sought={selection.text} stops={stops} hold={hold} />
    </>
  );
}
