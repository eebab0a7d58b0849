/**
 * The tiered storage reads of one Fetch request, all started at once. A request that has local records does not wait
 * for them, since late results are cached for the next Fetch. Otherwise it waits for the first. An unavailable bucket
 * delays it as long as a slow one, so that clients do not retry in a tight loop.
 */
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import type { RequestContext } from '../../network/dispatch.ts';
import type { ReadResult } from '../../partition/partition-log.ts';
import type { HandlerServices } from '../handler-services.ts';
import { type FetchTarget, isReadable } from './fetch-target.ts';
import { NO_REPLICA } from './replica-selector.ts';

export class ColdReads {
  /** By target position. Undefined: still pending, or deferred to the next request. */
  readonly #results = new Map<number, ReadResult | undefined>();
  #onResult: () => void = () => undefined;
  #failure: unknown;
  readonly #hasOthers: boolean;

  constructor(hasOthers: boolean) {
    this.#hasOthers = hasOthers;
  }

  has(position: number): boolean {
    return this.#results.has(position);
  }

  resultOf(position: number): ReadResult | undefined {
    if (this.#failure !== undefined) throw this.#failure;
    return this.#results.get(position);
  }

  begin(position: number, read: ReadResult | Promise<ReadResult>): void {
    this.#results.set(position, undefined);
    Promise.resolve(read).then(
      (result) => {
        this.#results.set(position, result);
        // An unavailable bucket does not end the wait.
        if (result.errorCode !== ErrorCode.REQUEST_TIMED_OUT) this.#onResult();
      },
      (error: unknown) => {
        this.#failure = error;
        this.#onResult();
      },
    );
  }

  leave(position: number): void {
    this.#results.set(position, undefined);
  }

  /** Resolves on the first result, on timeout or on disconnect; almost at once if there is other data to return. */
  arrived(services: HandlerServices, context: RequestContext): Promise<void> {
    const { timers, config } = services;
    // Cached reads complete within this turn.
    if (this.#hasOthers) return new Promise((resolve) => timers.soon(resolve));
    return new Promise((resolve) => {
      const finish = (): void => {
        timer.cancel();
        unsubscribe();
        resolve();
      };
      const timer = timers.after(config['remote.fetch.max.wait.ms'], finish);
      const unsubscribe = context.onClosed(finish);
      // Deferred, to collect results that arrive together. Not a function literal: V8 allocates one that is assigned to
      // a property in the old generation, where it would keep every response alive until a full collection.
      this.#onResult = timers.soon.bind(timers, finish);
    });
  }
}

/** Starts remote reads for up to `bytesMax`, beginning at target `rotation`. Undefined if all data is local. */
export function readCold(targets: readonly FetchTarget[], rotation: number, bytesMax: number): ColdReads | undefined {
  if (!targets.some(prepare)) return undefined;
  const cold = new ColdReads(targets.some(hasOther));
  let bytesLeft = Math.max(1, bytesMax);
  for (let step = 0; step < targets.length; step++) {
    const position = (step + rotation) % targets.length;
    const target = targets[position]!;
    const { log, fetchOffset, isolation } = target;
    if (!isReadable(target) || !prepare(target)) continue;
    if (bytesLeft <= 0) {
      cold.leave(position);
      continue;
    }
    const maxBytes = Math.min(Math.max(0, target.maxBytes), bytesLeft);
    cold.begin(position, log!.read(fetchOffset, maxBytes, true, isolation));
    bytesLeft -= maxBytes;
  }
  return cold;
}

/** Whether the target's records are remote. Starts to prefetch them, unless another replica will serve them. */
function prepare({ log, fetchOffset, preferredReplica }: FetchTarget): boolean {
  return preferredReplica === NO_REPLICA && log?.prepareRead(fetchOffset) === true;
}

/** Whether the target has local records or an error to return. */
function hasOther(target: FetchTarget): boolean {
  const { log, fetchOffset, isolation } = target;
  if (!isReadable(target)) return true;
  return fetchOffset >= log!.localStartOffset && log!.bytesAvailable(fetchOffset, 1, isolation) > 0;
}
