/** Evenly spaced values, with null where the console was not polling. */
export interface Curve {
  readonly startMs: number;
  readonly stepMs: number;
  readonly values: readonly (number | null)[];
}

/** By default, gaps up to this length are filled, so that a late poll does not show. */
const BRIDGED_STEPS = 5;
const CURVE_STEPS_MIN = 24;
const SPARK_POINTS = 24;

/** A measurement over time in a fixed amount of memory. Values that fall into the same step are averaged. */
export class Series {
  readonly #stepMs: number;
  readonly #bridgedSteps: number;
  readonly #ring: Float32Array;
  #first = 0;
  #last = Number.NEGATIVE_INFINITY;
  #countInLast = 0;

  constructor(stepMs: number, spanMs: number, bridgedSteps = BRIDGED_STEPS) {
    this.#bridgedSteps = bridgedSteps;
    this.#stepMs = stepMs;
    this.#ring = new Float32Array(Math.ceil(spanMs / stepMs));
  }

  add(atMs: number, value: number): void {
    const ring = this.#ring;
    const step = Math.floor(atMs / this.#stepMs);
    const distance = step - this.#last;
    if (distance === 0) ring[step % ring.length]! += (value - ring[step % ring.length]!) / ++this.#countInLast;
    else {
      // A clock that was set back begins a new history.
      this.#first = distance < 0 || distance >= ring.length ? step : Math.max(this.#first, step - ring.length + 1);
      for (let missed = Math.max(this.#first, this.#last + 1); missed < step; missed++) {
        ring[missed % ring.length] = distance <= this.#bridgedSteps ? value : Number.NaN;
      }
      ring[step % ring.length] = value;
      this.#last = step;
      this.#countInLast = 1;
    }
  }

  at(ms: number): number | null {
    const step = Math.floor(ms / this.#stepMs);
    const value = step < this.#first || step > this.#last ? Number.NaN : this.#ring[step % this.#ring.length]!;
    return Number.isNaN(value) ? null : Math.round(value * 100) / 100;
  }

  /** Ignores steps without a value. */
  mean(fromMs: number, toMs: number): number | undefined {
    let total = 0;
    let count = 0;
    for (let ms = toMs; ms > fromMs; ms -= this.#stepMs) {
      const value = this.at(ms);
      if (value !== null) {
        total = total + value;
        count = count + 1;
      }
    }
    return count === 0 ? undefined : total / count;
  }

  /** A new series yields a short curve, so that a chart is readable from the first minute. */
  curve(nowMs: number): Curve {
    const stepMs = this.#stepMs;
    const length = Math.max(CURVE_STEPS_MIN, this.#length);
    const startMs = (Math.floor(nowMs / stepMs) - length + 1) * stepMs;
    // A value also fills an empty step before it, because a single point would draw no line.
    const values = Array.from(
      { length },
      (_, i) => this.at(startMs + i * stepMs) ?? this.at(startMs + (i + 1) * stepMs),
    );
    return { startMs, stepMs, values };
  }

  /** The whole series, downsampled for a sparkline. */
  spark(): (number | null)[] {
    const steps = Math.max(1, Math.ceil(this.#length / SPARK_POINTS));
    const length = Math.ceil(this.#length / steps);
    return Array.from({ length }, (_, i) => {
      const toMs = (this.#last - (length - 1 - i) * steps) * this.#stepMs;
      const mean = this.mean(toMs - steps * this.#stepMs, toMs);
      return mean === undefined ? null : Number(mean.toPrecision(2));
    });
  }

  get #length(): number {
    return Math.max(0, this.#last - this.#first + 1);
  }
}
