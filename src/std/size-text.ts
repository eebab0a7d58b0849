/** In decimal units, as disks are sold and object stores bill: `512 B`, `1.5 kB`, `230 MB`. */
export function sizeText(bytes: number): string {
  return bytes < 1000 ? `${Math.round(bytes)} B` : scaled(bytes / 1000, ['kB', 'MB', 'GB', 'TB', 'PB']);
}

/** Up to three digits, in the first unit that allows it. Each unit is 1,000 times the previous one. */
export function scaled(value: number, [unit, ...larger]: readonly string[]): string {
  if (value >= 999.5 && larger.length > 0) return scaled(value / 1000, larger);
  return `${Number(value.toFixed(value < 100 ? 1 : 0))} ${unit}`;
}
