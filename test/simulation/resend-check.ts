/** On one unbroken link, a leader sends an entry again only after a rejection or a snapshot transfer. */
import type { AppendEntries } from '../../src/raft/core/types.ts';
import { isPart, PartialMessage } from '../../src/raft/driver/links/message-parts.ts';
import { decodePeerMessage } from '../../src/raft/driver/links/peer-codec.ts';
import { Violation } from './raft-oracle.ts';
import type { LinkWatcher } from './simulated-network.ts';

interface Stream {
  sentIndex: number;
  /** How often the leader may still go back. */
  rewinds: number;
}

export class ResendCheck implements LinkWatcher {
  readonly #partial = new Map<string, PartialMessage>();
  readonly #streams = new Map<string, Stream>();

  sent(from: number, channel: number, bytes: Uint8Array): void {
    const whole = isPart(bytes) ? this.#assemble(`${from} ${channel}`, bytes) : bytes;
    if (whole === undefined) return;
    for (const item of decodePeerMessage(whole)) {
      if (item.kind === 'catchUpStart') this.#streamOf(item.from, item.to, item.term).rewinds++;
      if (item.kind !== 'raft') continue;
      const { message } = item;
      if (message.kind === 'appendEntries') this.#appended(message);
      else if (message.kind === 'appendEntriesResponse' && !message.accepted)
        this.#streamOf(message.to, message.from, message.term).rewinds++;
    }
  }

  #appended({ from, to, term, prevIndex, entries }: AppendEntries): void {
    if (entries.length === 0) return;
    const stream = this.#streamOf(from, to, term);
    if (prevIndex < stream.sentIndex && --stream.rewinds < 0)
      throw new Violation(`Replica ${from} sends entry ${prevIndex + 1} to replica ${to} again on an unbroken link`);
    stream.sentIndex = prevIndex + entries.length;
  }

  #assemble(key: string, part: Uint8Array): Uint8Array | undefined {
    if (!this.#partial.has(key)) this.#partial.set(key, new PartialMessage());
    return this.#partial.get(key)!.take(part, Number.POSITIVE_INFINITY);
  }

  #streamOf(leader: number, follower: number, term: number): Stream {
    const key = `${leader} ${follower} ${term}`;
    if (!this.#streams.has(key)) this.#streams.set(key, { sentIndex: 0, rewinds: 0 });
    return this.#streams.get(key)!;
  }
}
