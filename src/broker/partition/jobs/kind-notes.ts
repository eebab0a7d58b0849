/**
 * Which kinds of jobs each stretch of the log has, so that a leader finds the urgent and the delayed ones without
 * reading the backlog before them. A note may name kinds that its stretch lacks. Offsets without a note may have any.
 *
 *     notes = markedTo int64 | prioritizedTo int64 | count int32 × (from int64 | to int64 | kinds uvarint)
 */
import { KIND, type KindNote, MARKED, PRIORITIZED } from '../../../kafka-protocol/job-kinds.ts';
import { int64, type Layout, list, struct, uvarint } from '../../calls/binary.ts';

/** Apply depends on these. A shorter stretch takes the next batch whatever its kinds are. */
const NOTE_OFFSETS_MIN = 64;
const NOTES_MAX = 512;

const STORED = struct({
  markedTo: int64,
  prioritizedTo: int64,
  notes: list(struct<KindNote>({ from: int64, to: int64, kinds: uvarint })),
});

export class KindNotes {
  static readonly layout: Layout<KindNotes> = {
    write: (writer, { markedTo, prioritizedTo, all }) => STORED.write(writer, { markedTo, prioritizedTo, notes: all }),
    read(reader) {
      const { notes, ...ends } = STORED.read(reader);
      const read = Object.assign(new KindNotes(), ends);
      read.#notes = [...notes];
      return read;
    },
  };

  /** The end of the last batch that has a job with a priority or a time, or a schedule's job. */
  markedTo = 0;
  /** The same for priorities alone. */
  prioritizedTo = 0;
  #notes: KindNote[] = [];

  /** In ascending order. */
  get all(): readonly KindNote[] {
    return this.#notes;
  }

  /** The stretch that begins at this offset. */
  stretchAt(from: number): KindNote {
    const next = this.#notes.find(({ to }) => to > from);
    if (next !== undefined && next.from <= from) return { ...next, from };
    return { from, to: next?.from ?? Number.POSITIVE_INFINITY, kinds: KIND.unknown };
  }

  /** To be called for records that were just appended. */
  add(note: KindNote): void {
    if (note.from === note.to) return;
    if (note.kinds & MARKED) this.markedTo = note.to;
    if (note.kinds & PRIORITIZED) this.prioritizedTo = note.to;
    const notes = this.#notes;
    const last = notes.at(-1);
    notes.push(note);
    if (last !== undefined && note.from - last.from < NOTE_OFFSETS_MIN) this.#join(notes.length - 2);
    const [before, latest] = [notes.at(-2), notes.at(-1)!];
    if (before?.to === latest.from && before.kinds === latest.kinds) this.#join(notes.length - 2);
    if (notes.length > NOTES_MAX) this.#joinShortest();
  }

  dropBelow(offset: number): void {
    this.#notes = this.#notes.filter(({ to }) => to > offset);
  }

  #joinShortest(): void {
    const notes = this.#notes;
    const lengthAt = (at: number): number => notes[at + 1]!.to - notes[at]!.from;
    let shortest = 0;
    for (let at = 1; at < notes.length - 1; at++) if (lengthAt(at) < lengthAt(shortest)) shortest = at;
    this.#join(shortest);
  }

  #join(at: number): void {
    const [first, second] = [this.#notes[at]!, this.#notes[at + 1]!];
    const between = first.to === second.from ? 0 : KIND.unknown;
    this.#notes.splice(at, 2, { from: first.from, to: second.to, kinds: first.kinds | between | second.kinds });
  }
}
