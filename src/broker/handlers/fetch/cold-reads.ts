/**
 * The tiered storage reads of one Fetch request. All are prepared at once, and each is made when its records are in
 * memory, so nothing counts as read that the response lacks. A request that has local records does not wait, since late
 * data is cached for the next Fetch. Otherwise it waits for the first. An unavailable bucket delays it as long as a slow
 * one, so that clients do not retry in a tight loop.
 */
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import type { RequestContext } from '../../network/dispatch.ts';
import type { ReadResult } from '../../partition/partition-log.ts';
import type { HandlerServices } from '../handler-services.ts';
import { type FetchTarget, isReadable } from './fetch-target.ts';
import { NO_REPLICA } from './replica-selector.ts';

type Services = Pick<HandlerServices, 'clock' | 'timers' | 'config'>;

export class ColdReads {
  readonly #services: Services;
  readonly #untilMs: number;
  /** By target position. Undefined: still pending, or deferred to the next request. */
  readonly #results = new Map<number, ReadResult | undefined>();
  #onResult: () => void = () => undefined;
  #failure: unknown;
  #hasResult = false;
  /** 0 once the request is being answered. */
  #bytesLeft: number;

  constructor(services: Services, bytesMax: number) {
    this.#services = services;
    this.#untilMs = services.clock.monotonicMs() + services.config['remote.fetch.max.wait.ms'];
    this.#bytesLeft = Math.max(1, bytesMax);
  }

  has(position: number): boolean {
    return this.#results.has(position);
  }

  resultOf(position: number): ReadResult | undefined {
    if (this.#failure !== undefined) throw this.#failure;
    return this.#results.get(position);
  }

  /** Does nothing if the target's records are local. */
  prepare(position: number, target: FetchTarget): void {
    const waiter = {
      isWaiting: () => !this.#hasResult && this.#services.clock.monotonicMs() < this.#untilMs,
      ready: () => this.#read(position, target),
    };
    if (target.log!.prepareRead(target.fetchOffset, waiter)) this.#results.set(position, undefined);
  }

  /** Resolves on the first result, on timeout or on disconnect; almost at once if there is other data to return. */
  async arrived(targets: readonly FetchTarget[], context: RequestContext): Promise<void> {
    const { timers, config } = this.#services;
    await new Promise<void>((resolve) => {
      // Cached reads complete within this turn.
      if (targets.some(hasOther)) return timers.soon(resolve);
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
    this.#bytesLeft = 0;
  }

  #read(position: number, { log, fetchOffset, isolation, maxBytes: wantedBytes }: FetchTarget): void {
    if (this.#bytesLeft <= 0) return;
    const maxBytes = Math.min(Math.max(0, wantedBytes), this.#bytesLeft);
    this.#bytesLeft -= maxBytes;
    Promise.resolve(log!.read(fetchOffset, maxBytes, true, isolation)).then(
      (result) => {
        this.#results.set(position, result);
        // An unavailable bucket does not end the wait.
        if (result.errorCode === ErrorCode.REQUEST_TIMED_OUT) return;
        this.#hasResult = true;
        this.#onResult();
      },
      (error: unknown) => {
        this.#failure = error;
        this.#onResult();
      },
    );
  }
}

/** Prepares remote reads for up to `bytesMax`, beginning at target `rotation`. Undefined if all data is local. */
export function readCold(
  services: Services,
  targets: readonly FetchTarget[],
  rotation: number,
  bytesMax: number,
): ColdReads | undefined {
  if (!targets.some(isRemote)) return undefined;
  const cold = new ColdReads(services, bytesMax);
  for (let step = 0; step < targets.length; step++) {
    const position = (step + rotation) % targets.length;
    const target = targets[position]!;
    if (isReadable(target) && isRemote(target)) cold.prepare(position, target);
  }
  return cold;
}

/** False if another replica will serve the records. */
function isRemote({ log, fetchOffset, preferredReplica }: FetchTarget): boolean {
  if (preferredReplica !== NO_REPLICA || log === undefined) return false;
  return fetchOffset >= log.logStartOffset && fetchOffset < log.localStartOffset;
}

/** Whether the target has local records or an error to return. */
function hasOther(target: FetchTarget): boolean {
  const { log, fetchOffset, isolation } = target;
  if (!isReadable(target)) return true;
  return fetchOffset >= log!.localStartOffset && log!.bytesAvailable(fetchOffset, 1, isolation) > 0;
}
