/**
 * Order by key. One job holds each key, from the moment it may be delivered until it is accepted or dead. The key's other
 * jobs are parked, and the one with the lowest offset follows.
 */
import TinyQueue from 'tinyqueue';
import { OffsetRanges, spanOf } from '../../../broker/partition/shares/offset-ranges.ts';
import { crc32c } from '../../../std/crc32c.ts';
import type { OffsetRange } from '../../../std/offset-range.ts';

/** The rest of a longer key is hashed. Keys that collide only wait for each other. */
const KEY_BYTES_MAX = 128;

/** The jobs that a fetch may take. */
type Deliverable = OffsetRanges<number>;

interface Line {
  readonly key: string;
  /** There are several only if they had started before the group was ordered. */
  holders: number;
  /** The latest holder, and where it waits for its first delivery. */
  head: number;
  headPlace: Deliverable | undefined;
  /** It can still have deleted offsets. */
  parked: TinyQueue<number> | undefined;
}

export interface LongestLine {
  /** At most the first 128 bytes. */
  readonly key: Buffer;
  readonly heldBy: number;
  readonly parked: number;
}

export class KeyLines {
  /** Each with the place that it goes to in its turn. */
  readonly parked = new OffsetRanges<Deliverable>();
  readonly #lines = new Map<string, Line>();
  readonly #holders = new OffsetRanges<Line>();
  readonly #mayRunAgain: (offset: number) => boolean;

  constructor(mayRunAgain: (offset: number) => boolean) {
    this.#mayRunAgain = mayRunAgain;
  }

  get longest(): LongestLine | undefined {
    let line: Line | undefined;
    for (const each of this.#lines.values()) if ((each.parked?.length ?? 0) > (line?.parked?.length ?? 0)) line = each;
    return (
      line && {
        key: Buffer.from(line.key.slice(0, KEY_BYTES_MAX), 'latin1'),
        heldBy: line.head,
        parked: line.parked!.length,
      }
    );
  }

  /** For a job that an earlier leader has delivered. */
  addStarted(offset: number, key: string): void {
    if (this.#mayRunAgain(offset)) this.#hold(this.#lineOf(key), offset, undefined);
  }

  /** Puts the job into `place`, now or in its turn. It goes ahead of a later one that no member has taken yet. */
  add(offset: number, key: string, place: Deliverable): void {
    const line = this.#lineOf(key);
    const { head, headPlace } = line;
    if (offset < head && headPlace?.take(spanOf(head)).length) {
      this.#holders.take(spanOf(head));
      line.holders--;
      this.#park(line, head, headPlace);
    }
    if (line.holders === 0) this.#hold(line, offset, place);
    else this.#park(line, offset, place);
  }

  /** Passes on the keys of the jobs in the span that have ended. */
  free(span: OffsetRange): void {
    for (const { from, to, value: line } of this.#holders.within(span)) {
      for (let offset = from; offset < to; offset++) {
        if (this.#mayRunAgain(offset)) continue;
        this.#holders.take(spanOf(offset));
        if (--line.holders === 0) this.#advance(line);
      }
    }
  }

  #advance(line: Line): void {
    while (line.parked?.length) {
      const [next] = this.parked.take(spanOf(line.parked.pop()!));
      if (next !== undefined) return this.#hold(line, next.from, next.value);
    }
    this.#lines.delete(line.key);
  }

  #lineOf(key: string): Line {
    const line = this.#lines.get(key) ?? { key, holders: 0, head: -1, headPlace: undefined, parked: undefined };
    if (line.holders === 0) this.#lines.set(key, line);
    return line;
  }

  #hold(line: Line, offset: number, place: Deliverable | undefined): void {
    line.holders++;
    line.head = offset;
    line.headPlace = place;
    this.#holders.set(spanOf(offset), line);
    place?.set(spanOf(offset), 0);
  }

  #park(line: Line, offset: number, place: Deliverable): void {
    line.parked ??= new TinyQueue();
    line.parked.push(offset);
    this.parked.set(spanOf(offset), place);
  }
}

export function keyText(key: Uint8Array): string {
  const text = Buffer.from(key.buffer, key.byteOffset, key.length).toString('latin1', 0, KEY_BYTES_MAX);
  return key.length > KEY_BYTES_MAX ? `${text}${crc32c(key)}` : text;
}
