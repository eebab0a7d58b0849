/** Chart axes. The time axis is a bar of equal, alternating segments, like the border of a nautical chart. */
import type uPlot from 'uplot';
import { DAY_MS, MINUTE_MS } from '../../format.ts';
import { clockTime, day } from '../time.ts';

export const AXIS_HEIGHT = 22;
const PIECES_MS = [1, 5, 15, 60, 360, 1440].map((minutes) => minutes * MINUTE_MS);
const PIECES_MAX = 25;
const LABEL_WIDTH = 56;

/** A round number whose half is round too. */
export function roundUp(value: number): number {
  const power = 10 ** Math.floor(Math.log10(Math.max(1, value)));
  return [2, 3, 4, 6, 8, 10].find((factor) => factor * power >= value)! * power;
}

export function drawScales(
  plot: uPlot,
  color: Record<'line' | 'ink2' | 'paper', string>,
  { unit, end = 'now' }: { unit?(value: number): string; end?: string },
): void {
  const { ctx, width, height, scales } = plot;
  const base = height - AXIS_HEIGHT;
  ctx.save();
  ctx.scale(devicePixelRatio, devicePixelRatio);
  ctx.setLineDash([]);
  Object.assign(ctx, { font: '11px system-ui, sans-serif', lineWidth: 3, lineJoin: 'round', strokeStyle: color.paper });
  const box = (fill: string, ...rectangle: [number, number, number, number]): void => {
    ctx.fillStyle = fill;
    ctx.fillRect(...rectangle);
  };
  const write = (text: string, x: number, y: number): void => {
    ctx.fillStyle = color.ink2;
    ctx.strokeText(text, x, y);
    ctx.fillText(text, x, y);
  };

  const top = scales.y?.max ?? 0;
  for (const value of unit && top > 0 ? [top / 2, top] : []) {
    const y = Math.round(plot.valToPos(value, 'y', true) / devicePixelRatio);
    ctx.globalCompositeOperation = 'destination-over';
    box(color.line, 0, y, width, 1);
    ctx.globalCompositeOperation = 'source-over';
    write(unit!(value), 0, y - 4);
  }

  const { min: firstMs = 0, max: lastMs = 0 } = scales.x!;
  const pieceMs = PIECES_MS.find((ms) => (lastMs - firstMs) / ms <= PIECES_MAX) ?? DAY_MS;
  const pieceWidth = (width * pieceMs) / (lastMs - firstMs);
  const zoneMs = new Date(lastMs).getTimezoneOffset() * MINUTE_MS;
  box(color.ink2, 0, base + 1, width, 4);
  for (let piece = Math.floor((firstMs - zoneMs) / pieceMs); piece * pieceMs + zoneMs < lastMs; piece++) {
    const ms = piece * pieceMs + zoneMs;
    const x = Math.round(plot.valToPos(ms, 'x'));
    if (piece % 2 === 1) box(color.paper, x, base + 2, Math.round(pieceWidth), 2);
    const hasLabel = piece % Math.ceil(LABEL_WIDTH / pieceWidth) === 0 && x >= 0 && x < width - LABEL_WIDTH - 12;
    if (hasLabel) write(clockTime(ms) === '00:00' ? day(ms) : clockTime(ms), x, height - 4);
  }
  ctx.textAlign = 'right';
  write(end, width, height - 4);
  ctx.restore();
}
