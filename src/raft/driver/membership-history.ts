/** The membership at each applied index. A checkpoint needs the one at its own index, not the latest. */
import { type LogIndex, logIndex } from '../../std/brands.ts';
import type { Configuration, Membership } from '../core/types.ts';

export class MembershipHistory {
  /** Ascending; the first is that of the last checkpoint, or the initial one. */
  #configurations: Configuration[];

  constructor(initial: Membership) {
    this.#configurations = [{ index: logIndex(0), membership: initial }];
  }

  get latest(): Membership {
    return this.#configurations[this.#configurations.length - 1]!.membership;
  }

  applied(index: LogIndex, membership: Membership): void {
    this.#configurations.push({ index, membership });
  }

  at(index: LogIndex): Membership {
    let found = this.#configurations[0]!;
    for (const configuration of this.#configurations) {
      if (configuration.index > index) break;
      found = configuration;
    }
    return found.membership;
  }

  /** Drops the configurations that were superseded by `index`. */
  checkpointed(index: LogIndex): void {
    while (this.#configurations.length > 1 && this.#configurations[1]!.index <= index) this.#configurations.shift();
  }

  /** A checkpoint was restored or installed: history starts at it. */
  reset(index: LogIndex, membership: Membership): void {
    this.#configurations = [{ index, membership }];
  }
}
