import type { Stored } from '../../client/partition-writer.ts';
import { counted } from '../../std/counted.ts';
import type { Numbered } from './input/map-lines.ts';

export interface Written {
  readonly partition: number;
  readonly records: number;
  readonly firstOffset: number;
  readonly lastOffset: number;
}

/** Tracks which lines of the input were sent, and where they were stored. */
export class ProduceTally {
  readonly #written = new Map<number, Written>();
  #storedLine = 0;
  #unacknowledged: readonly Numbered[] = [];

  get partitions(): Written[] {
    return [...this.#written.values()].sort((a, b) => a.partition - b.partition);
  }

  get records(): number {
    return this.partitions.reduce((sum, { records }) => sum + records, 0);
  }

  sending(records: readonly Numbered[]): void {
    this.#unacknowledged = records;
  }

  acknowledged(places: readonly Stored[]): void {
    for (const { partition, offset } of places) {
      const { records = 0, firstOffset = offset } = this.#written.get(partition) ?? {};
      this.#written.set(partition, { partition, records: records + 1, firstOffset, lastOffset: offset });
    }
    this.#storedLine = this.#unacknowledged.at(-1)?.line ?? this.#storedLine;
    this.#unacknowledged = [];
  }

  describeSuccess(topic: string): string {
    const [first, ...others] = this.partitions;
    const wrote = `Wrote ${counted(this.records, 'record')} to ${topic}`;
    if (first === undefined) return wrote;
    if (others.length > 0) return `${wrote}, in ${others.length + 1} partitions`;
    return `${wrote}: partition ${first.partition}, ${span('offset', first.firstOffset, first.lastOffset)}`;
  }

  describeFailure({ isWhole }: { readonly isWhole: boolean }): string {
    const first = this.#unacknowledged[0];
    const last = this.#unacknowledged.at(-1);
    const certain = this.#storedLine === 0 ? '' : `Everything up to line ${this.#storedLine} was written`;
    if (first === undefined) return certain === '' ? 'Nothing was written' : `${certain}, and nothing after it`;
    if (isWhole) return 'The record was not acknowledged';
    return `${certain && `${certain}. `}Not acknowledged: ${span('line', first.line, last!.line)}`;
  }
}

function span(noun: string, first: number, last: number): string {
  return first === last ? `${noun} ${first}` : `${noun}s ${first} to ${last}`;
}
