import { entryOf } from '../../../std/entry-of.ts';
import { CHANNEL } from '../../transport.ts';
import type { DriverContext } from '../driver-context.ts';
import type { Peer } from '../links/peer.ts';
import type { CatchUpItem } from '../links/peer-codec.ts';

/**
 * The follower's replies that wait for the bulk channel, which transfers in the other direction can fill. They outlive
 * their transfer, because the leader sends no entries until it hears of the end. Its credit bounds their number.
 */
export class CatchUpReplies {
  readonly #context: DriverContext;
  readonly #unsent = new Map<Peer, CatchUpItem[]>();

  constructor(context: DriverContext) {
    this.#context = context;
  }

  send(peer: Peer, item: CatchUpItem): void {
    entryOf(this.#unsent, peer, () => []).push(item);
    this.flush(peer);
  }

  flush(peer: Peer): void {
    const items = this.#unsent.get(peer);
    if (items === undefined) return;
    while (items.length > 0 && this.#context.sendItem(peer, CHANNEL.bulk, items[0]!)) items.shift();
    if (items.length === 0) this.drop(peer);
  }

  drop(peer: Peer): void {
    this.#unsent.delete(peer);
  }
}
