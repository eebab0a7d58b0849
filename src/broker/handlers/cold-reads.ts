/**
 * What one Fetch request wants from the bucket. All of it is asked for at once. A request that has other records to give waits for none of it, as what comes later is there for the next one; one that has
 * nothing else waits for the first that comes. A bucket that is ill keeps it for as long as one that is slow, so that clients do not ask again and again.
 */
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import type { RequestContext } from '../network/dispatch.ts';
import type { ReadResult } from '../partition/partition-log.ts';
import { divergenceOf, type FetchTarget } from './fetch-target.ts';
import type { HandlerServices } from './handler-services.ts';

export class ColdReads {
  /** By the position of the target; undefined: not there yet, or left to the next request. */
  readonly #results = new Map<number, ReadResult | undefined>();
  #oneCame: () => void = () => undefined;
  #failure: unknown;
  readonly #hasOthers: boolean;

  constructor(hasOthers: boolean) {
    this.#hasOthers = hasOthers;
  }

  has(position: number): boolean {
    return this.#results.has(position);
  }

  /** Undefined: it is not there. */
  resultOf(position: number): ReadResult | undefined {
    if (this.#failure !== undefined) throw this.#failure;
    return this.#results.get(position);
  }

  begin(position: number, read: ReadResult | Promise<ReadResult>): void {
    this.#results.set(position, undefined);
    Promise.resolve(read).then(
      (result) => {
        // The bucket can not be read now.
        if (result.errorCode === ErrorCode.REQUEST_TIMED_OUT) return;
        this.#results.set(position, result);
        this.#oneCame();
      },
      (error: unknown) => {
        this.#failure = error;
        this.#oneCame();
      },
    );
  }

  leave(position: number): void {
    this.#results.set(position, undefined);
  }

  /** Resolves when one of them has come, when the time is over, or when the client is gone; soon if there are others to answer with. */
  arrived(services: HandlerServices, context: RequestContext): Promise<void> {
    const { timers, config } = services;
    // What is in memory already comes in a moment.
    if (this.#hasOthers) return new Promise((resolve) => timers.soon(resolve));
    return new Promise((resolve) => {
      const finish = (): void => {
        timer.cancel();
        unsubscribe();
        resolve();
      };
      const timer = timers.after(config['remote.fetch.max.wait.ms'], finish);
      const unsubscribe = context.onClosed(finish);
      // Soon, because others come at the same time. No function literal: V8 puts one that is assigned to a property
      // into the old generation, from where it would keep every answer alive until a full collection.
      this.#oneCame = timers.soon.bind(timers, finish);
    });
  }
}

/** Reads what is only in the bucket, from the target at `rotation` on, as far as it has room in an answer of `bytesMax`. Undefined if everything is on this broker. */
export function readCold(targets: readonly FetchTarget[], rotation: number, bytesMax: number): ColdReads | undefined {
  if (!targets.some(({ log, fetchOffset }) => log?.prepareRead(fetchOffset))) return undefined;
  const cold = new ColdReads(targets.some(hasOther));
  let bytesLeft = Math.max(1, bytesMax);
  for (let step = 0; step < targets.length; step++) {
    const position = (step + rotation) % targets.length;
    const target = targets[position]!;
    const { log, fetchOffset, isolation } = target;
    if (log === undefined || mustBeTold(target) || !log.prepareRead(fetchOffset)) continue;
    if (bytesLeft <= 0) {
      cold.leave(position);
      continue;
    }
    const maxBytes = Math.min(Math.max(0, target.maxBytes), bytesLeft);
    cold.begin(position, log.read(fetchOffset, maxBytes, true, isolation));
    bytesLeft -= maxBytes;
  }
  return cold;
}

/** There is something to answer with that is not in the bucket. */
function hasOther(target: FetchTarget): boolean {
  const { log, fetchOffset, isolation } = target;
  if (mustBeTold(target)) return true;
  return fetchOffset >= log!.localStartOffset && log!.bytesAvailable(fetchOffset, 1, isolation) > 0;
}

/** It has an answer that no client should wait for. */
function mustBeTold(target: FetchTarget): boolean {
  const { log, errorCode, fetchOffset } = target;
  if (log === undefined || errorCode !== ErrorCode.NONE || !log.isReady) return true;
  return fetchOffset < log.logStartOffset || fetchOffset > log.highWatermark || divergenceOf(target) !== undefined;
}
