import { DeadlineTimer } from '../../../std/deadline-heap.ts';
import type { DriverServices } from '../driver-services.ts';
import type { Peer } from '../links/peer.ts';

/** Bounds the wait of a transfer that is stuck for a reason of its own. */
const EXTENSIONS_MAX = 8;

/** Ends a snapshot transfer that makes no progress. Waiting for a slow link behind other transfers is no stall. */
export class StallTimer {
  readonly #context: DriverServices;
  readonly #timer: DeadlineTimer;
  #extensions = 0;

  constructor(context: DriverServices, peer: Peer, stalled: () => void) {
    this.#context = context;
    this.#timer = new DeadlineTimer(() => {
      const areOthersMoving = context.nowMs - peer.pieceMovedMs < context.config.catchUpStallMs;
      if (areOthersMoving && this.#extensions++ < EXTENSIONS_MAX) this.#schedule();
      else stalled();
    });
  }

  progressed(): void {
    this.#extensions = 0;
    this.#schedule();
  }

  cancel(): void {
    this.#context.deadlines.cancel(this.#timer);
  }

  #schedule(): void {
    const { deadlines, nowMs, config } = this.#context;
    deadlines.schedule(this.#timer, nowMs + config.catchUpStallMs);
  }
}
