import { useEffect, useRef, useState } from 'preact/hooks';
import uPlot from 'uplot';
import type { Curve } from '../../watch/series.ts';
import { colors, theme } from '../shell/theme.ts';
import { moment } from '../time.ts';
import { AXIS_HEIGHT, drawScales, roundUp } from './chart-scales.ts';

interface PlotProps {
  label: string;
  curve: Curve;
  /** A second series on the same time axis, drawn as a dashed line or pale bars. */
  second?: Curve['values'] | undefined;
  /** Formats a value with its unit. Without it, no value axis is drawn. */
  unit?(value: number): string;
  height?: number;
  hasBars?: boolean;
  isAlarming?: boolean;
  /** The top of the scale, given the largest value. */
  top?(largest: number): number;
  /** The label at the right end of the time axis. */
  end?: string;
  point?(index: number | undefined): void;
  pick?(timeMs: number): void;
}

/** A plot with a headline that shows the current value, or the value under the pointer. */
export function Chart({ now, ...plot }: PlotProps & { now: number | string | undefined; unit(value: number): string }) {
  const [index, point] = useState<number>();
  const { startMs, stepMs, values } = plot.curve;
  const present = typeof now === 'number' ? plot.unit(now) : (now ?? '–');
  const value = index === undefined ? undefined : values[index];
  return (
    <>
      <p class="big">
        {typeof value === 'number' ? `${plot.unit(value)} at ${moment(startMs + index! * stepMs)}` : present}
      </p>
      <Plot {...plot} point={point} />
    </>
  );
}

export function Legend({ solid, dashed }: { solid: string; dashed: string }) {
  return (
    <span>
      <span class="key">{solid}</span>
      <span class="key">{dashed}</span>
    </span>
  );
}

export function Plot(props: PlotProps) {
  const { label, curve, second, height = 150, isAlarming } = props;
  const element = useRef<HTMLDivElement>(null);
  const plot = useRef<uPlot>(null);
  const latest = useRef(props);
  latest.current = props;
  useEffect(() => {
    const target = element.current!;
    const created = new uPlot(
      { ...optionsOf(() => latest.current), width: target.clientWidth, height },
      dataOf(props),
      target,
    );
    created.over.addEventListener('click', () => {
      const timeMs = created.data[0][created.cursor.idx ?? -1];
      if (timeMs !== undefined) latest.current.pick?.(timeMs);
    });
    const observer = new ResizeObserver(() => created.setSize({ width: target.clientWidth, height }));
    observer.observe(target);
    plot.current = created;
    return () => {
      observer.disconnect();
      created.destroy();
    };
  }, [theme.use(), isAlarming]);
  useEffect(() => plot.current?.setData(dataOf(props)), [curve, second]);
  return <div class="chart" role="img" aria-label={label} ref={element} style={{ height: `${height}px` }} />;
}

function dataOf({ curve: { startMs, stepMs, values }, second }: PlotProps): uPlot.AlignedData {
  return [values.map((_, i) => startMs + i * stepMs), [...values], values.map((_, i) => second?.[i] ?? null)];
}

function optionsOf(props: () => PlotProps): Omit<uPlot.Options, 'width' | 'height'> {
  const { hasBars, isAlarming, unit } = props();
  const color = colors('blue', 'deep', 'flag', 'flagbg', 'edge', 'line', 'ink2', 'paper');
  const faint = (rgb: string, alpha: number): string => rgb.replace(')', `, ${alpha})`);
  const bars = { paths: uPlot.paths.bars!({ align: 1, size: [0.88] }), width: 0 };
  const series: uPlot.Series[] = hasBars
    ? [
        { ...bars, fill: color.blue },
        { ...bars, fill: faint(color.blue, 0.3) },
      ]
    : [
        {
          stroke: isAlarming ? color.flag : color.blue,
          fill: faint(isAlarming ? color.flagbg : color.deep, 0.6),
          width: 1.75,
        },
        { stroke: color.edge, dash: [3, 3], width: 1.5 },
      ];
  return {
    padding: [unit ? 16 : 4, 0, AXIS_HEIGHT, 0],
    legend: { show: false },
    axes: [{ show: false }, { show: false }],
    cursor: { y: false, points: { show: false }, drag: { x: false } },
    scales: {
      x: { time: false, range: (_, first, last) => [first, last + (hasBars ? props().curve.stepMs : 0)] },
      y: { range: (_, __, largest) => [0, (props().top ?? roundUp)(largest ?? 0)] },
    },
    series: [{}, ...series.map((each) => ({ ...each, points: { show: false } }))],
    hooks: {
      draw: [(plot) => drawScales(plot, color, props())],
      setCursor: [({ cursor }) => props().point?.(cursor.idx ?? undefined)],
    },
  };
}
