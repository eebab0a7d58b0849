/** Metrics that are read at scrape time. prom-client's own counters hash their labels on every increment. */
import type { Metric, MetricValue, Registry } from 'prom-client';
import type { HistogramView } from '../../std/histogram.ts';

export type Labels = Readonly<Record<string, string | number>>;

export interface Sample {
  readonly labels?: Labels;
  readonly value: number;
}

/** A module's metrics. Each one exported by `src/modules/NAME/…-metrics.ts` gets a table in docs/metrics.md. */
export interface MetricTable<Sources> {
  readonly title: string;
  register(registry: Registry, sources: Sources): void;
}

export interface Description {
  /** Without prefix. */
  readonly name: string;
  /** `flotilla_` unless given. */
  readonly prefix?: string;
  readonly help: string;
  /** Which values need attention, for the manual. */
  readonly watch?: string | undefined;
}

const PREFIX = 'flotilla_';

/** A slow metric yields this between values, so that the scrape can yield to the event loop. */
export const PAUSE: Sample & PromValue = { labels: {}, value: Number.NaN };

export function registerCounter(
  registry: Registry,
  description: Description,
  read: () => number | Iterable<Sample>,
): void {
  register(registry, description, 'counter', () => toValues(read()));
}

export function registerGauge(
  registry: Registry,
  description: Description,
  read: () => number | Iterable<Sample>,
): void {
  register(registry, description, 'gauge', () => toValues(read()));
}

/** `scale` converts to the unit in the metric's name (0.001: milliseconds to seconds). */
export function registerHistogram(
  registry: Registry,
  description: Description & { readonly scale: number },
  read: () => Iterable<{ readonly labels?: Labels; readonly histogram: HistogramView }>,
): void {
  const { scale } = description;
  register(registry, description, 'histogram', function* (name) {
    for (const { labels = {}, histogram } of read()) {
      // Copied, because a scrape may pause between values and a histogram must stay consistent.
      const counts = Array.from(histogram.counts);
      const sum = histogram.sum;
      let count = 0;
      for (let bucket = 0; bucket < counts.length; bucket++) {
        count += counts[bucket]!;
        const bound = histogram.bounds[bucket];
        const le = bound === undefined ? '+Inf' : round(bound * scale);
        yield { labels: { ...labels, le }, value: count, metricName: `${name}_bucket` };
      }
      yield { labels, value: sum * scale, metricName: `${name}_sum` };
      yield { labels, value: count, metricName: `${name}_count` };
    }
  });
}

export type PromValue = MetricValue<string> & { metricName?: string };

export interface CollectedMetric extends Omit<Description, 'prefix'> {
  readonly type: 'counter' | 'gauge' | 'histogram';
  /** Reads the values lazily. */
  values(): Iterable<PromValue>;
}

export function addMetric(registry: Registry, metric: CollectedMetric): void {
  const get = async (): Promise<object> => ({
    ...metric,
    aggregator: 'sum',
    values: [...metric.values()].filter((value) => value !== PAUSE),
  });
  // A registry needs a name and get() only; prom-client's type asks for one of its own classes.
  registry.registerMetric({ ...metric, get } as unknown as Metric);
}

function register(
  registry: Registry,
  { name, help, watch, prefix = PREFIX }: Description,
  type: CollectedMetric['type'],
  read: (fullName: string) => Iterable<PromValue>,
): void {
  const fullName = `${prefix}${name}`;
  addMetric(registry, { name: fullName, help, watch, type, values: () => read(fullName) });
}

function* toValues(read: number | Iterable<Sample>): Generator<PromValue> {
  if (typeof read === 'number') yield { labels: {}, value: read };
  else for (const each of read) yield each === PAUSE ? PAUSE : { labels: each.labels ?? {}, value: each.value };
}

/** 0.001 × 16 is not 0.016 in binary. */
function round(value: number): number {
  return Number(value.toPrecision(12));
}
