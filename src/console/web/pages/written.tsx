import type { ComponentChildren } from 'preact';
import { useMemo } from 'preact/hooks';
import { sizeText } from '../../../std/size-text.ts';
import { DAY_MS, HOUR_MS, MINUTE_MS, rate } from '../../format.ts';
import type { Writing } from '../../views/writing.ts';
import type { Curve } from '../../watch/series.ts';
import { useAnswer } from '../api.ts';
import { Chart, Legend } from '../parts/chart.tsx';
import { Section } from '../parts/layout.tsx';
import { About } from '../parts/marks.tsx';

const RENEWAL_MS = 10 * MINUTE_MS;

function valueAt(curve: Curve | null, ms: number): number | null {
  return curve?.values[Math.floor((ms - curve.startMs) / curve.stepMs)] ?? null;
}

function rateAt(counts: Curve | null, ms: number): number | null {
  const count = valueAt(counts, ms);
  return count === null ? null : (1000 * count) / counts!.stepMs;
}

/** The last hour's writes to one topic or to all. Gaps in polling are filled from record timestamps. */
export function Written({
  topic,
  writing: { curve, recordRate, byteRate },
  children,
}: {
  topic?: string;
  writing: Writing;
  children?: ComponentChildren;
}) {
  const { stepMs } = curve;
  const endMs = curve.startMs + curve.values.length * stepMs;
  const { answer: past } = useAnswer('pastHour', { topic }, Math.floor(endMs / RENEWAL_MS));
  const shown = useMemo(() => {
    if (!past?.today) return { curve };
    const times = Array.from({ length: HOUR_MS / stepMs }, (_, i) => endMs - HOUR_MS + i * stepMs);
    const values = times.map((ms) => valueAt(curve, ms) ?? rateAt(past.today, ms));
    const second = times.map((ms) => rateAt(past.yesterday, ms - DAY_MS));
    return { curve: { startMs: times[0]!, stepMs, values }, second: second.some(Boolean) ? second : undefined };
  }, [curve, past]);
  const aside = (
    <span class="sub">
      {byteRate > 0 && <About>{sizeText(byteRate)}/s</About>}
      {shown.second && <Legend solid="today" dashed="yesterday" />}
    </span>
  );
  return (
    <Section title="Written" aside={aside}>
      <Chart label="Records written each second" {...shown} unit={rate} now={recordRate} />
      {children}
    </Section>
  );
}
