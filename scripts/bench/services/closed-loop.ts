import { Histogram, type Quantiles } from '../histogram.ts';

export interface Calls extends Quantiles {
  readonly perSecond: number;
}

/** Each caller makes its next call as soon as the previous one has resolved. */
export async function closedLoop(callers: number, seconds: number, call: () => Promise<unknown>): Promise<Calls> {
  const latency = new Histogram();
  const beganMs = performance.now();
  const keepCalling = async (): Promise<void> => {
    while (performance.now() < beganMs + seconds * 1000) {
      const startMs = performance.now();
      await call();
      latency.record(performance.now() - startMs);
    }
  };
  await Promise.all(Array.from({ length: callers }, keepCalling));
  return { ...latency.quantiles(), perSecond: (latency.count * 1000) / (performance.now() - beganMs) };
}
