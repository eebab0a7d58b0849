/** A breakdown of a broker's memory in MB, from its metrics. */
import type { System } from '../bench/system.ts';

const COLUMNS = {
  resident: 'process_resident_memory_bytes',
  heap: 'process_heap_used_bytes',
  /** Outside of the heap, pools included. */
  buffers: 'process_external_memory_bytes',
  /** The sum of all pools. */
  pools: 'memory_pool_used_bytes',
  /** Neither heap nor buffers. */
  unaccounted: 'process_unaccounted_memory_bytes',
} as const;

const WIDTH = 12;
const NAMES = Object.keys(COLUMNS) as (keyof typeof COLUMNS)[];

export type MemorySample = Readonly<Record<keyof typeof COLUMNS, number>>;

export async function sampleMemory(system: System, broker: number): Promise<MemorySample> {
  return parseMemorySample((await system.metrics(broker)) ?? '');
}

export function parseMemorySample(metrics: string): MemorySample {
  return Object.fromEntries(NAMES.map((name) => [name, sumOf(metrics, COLUMNS[name]) / 1e6])) as MemorySample;
}

/** Sums over all label sets. */
function sumOf(metrics: string, name: string): number {
  const values = [...metrics.matchAll(new RegExp(`^flotilla_${name}(?:\\{.*\\})? (\\S+)$`, 'gm'))];
  if (values.length === 0) throw new Error(`The broker has no metric flotilla_${name}`);
  return values.reduce((total, [, value]) => total + Number(value), 0);
}

export class MemoryMinute {
  static readonly header = ['minute', 'broker', 'lowest', 'highest', ...NAMES]
    .map((name) => name.padStart(WIDTH))
    .join('');
  readonly minute: number;
  readonly broker: number;
  /** Resident memory. */
  lowest = Number.POSITIVE_INFINITY;
  highest = 0;
  #last: MemorySample | undefined;

  constructor(minute: number, broker: number) {
    this.minute = minute;
    this.broker = broker;
  }

  add(sample: MemorySample): void {
    this.lowest = Math.min(this.lowest, sample.resident);
    this.highest = Math.max(this.highest, sample.resident);
    this.#last = sample;
  }

  /** The breakdown is that of the last sample. */
  row(): string {
    const last = this.#last;
    const parts = last === undefined ? [] : NAMES.map((name) => last[name]);
    return [this.minute, this.broker, this.lowest, this.highest, ...parts]
      .map((value) => value.toFixed(0).padStart(WIDTH))
      .join('');
  }
}
