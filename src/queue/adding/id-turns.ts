/** Lets `add`, `get` and `cancel` of one id take effect in the order of the calls, even if nobody awaits them. */

import type { AddCall } from './add-call.ts';
import type { OpenCalls } from './open-calls.ts';

export interface IdTurn {
  /** It never rejects. */
  readonly begun: Promise<unknown>;
  end(): void;
}

export class IdTurns {
  readonly #calls: OpenCalls;
  /** The end of the latest turn for each hash, and of all before it. */
  readonly #ends = new Map<string, Promise<unknown>>();

  constructor(calls: OpenCalls) {
    this.#calls = calls;
  }

  take(hash: string): IdTurn {
    const adding = this.#calls
      .all()
      .filter((call) => call.hasId(hash))
      .map(({ ended }) => ended);
    const begun = Promise.all([this.#ends.get(hash), ...adding]);
    const { promise, resolve: end } = Promise.withResolvers<void>();
    const ended: Promise<unknown> = Promise.all([begun, promise]).then(
      () => this.#ends.get(hash) === ended && this.#ends.delete(hash),
    );
    this.#ends.set(hash, ended);
    return { begun, end };
  }

  /** Holds a new call until the turns of its ids have ended. */
  hold(call: AddCall, onFree: () => void): void {
    if (this.#ends.size === 0) return;
    const ends = call.records.flatMap(({ claim }) => (claim && this.#ends.get(claim.hash)) ?? []);
    if (ends.length === 0) return;
    call.isHeld = true;
    void Promise.all(ends).then(() => {
      call.isHeld = false;
      onFree();
    });
  }
}
