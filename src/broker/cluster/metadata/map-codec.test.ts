import { expect, test } from 'vitest';
import { ByteReader } from '../../../kafka-protocol/byte-reader.ts';
import { ByteWriter } from '../../../kafka-protocol/byte-writer.ts';
import { ITEMS_PER_STEP, type Steps } from '../../../std/steps.ts';
import { writeList } from './list-codec.ts';
import { MapCodec } from './map-codec.ts';
import { PersistentMap } from './persistent-map.ts';

const WORDS = Array.from({ length: 5 * ITEMS_PER_STEP + 7 }, (_, at) => `word-${at}`);

function setUp() {
  const work = { values: 0 };
  const codec = new MapCodec<string>({
    keyOf: (word) => word,
    write(writer, word) {
      work.values++;
      writer.compactString(word);
    },
    read(reader) {
      work.values++;
      return reader.compactString();
    },
    skip: (reader) => reader.skipCompactString(),
  });
  const largestStep = (steps: Steps<unknown>): number => {
    for (let most = 0; ;) {
      work.values = 0;
      const { done } = steps.next();
      most = Math.max(most, work.values);
      if (done) return most;
    }
  };
  const bytesOf = (map: PersistentMap<string, string>): Buffer => written((writer) => codec.write(writer, map));
  return { codec, work, largestStep, bytesOf };
}

function written(write: (writer: ByteWriter) => void): Buffer {
  const writer = new ByteWriter();
  write(writer);
  return Buffer.concat(writer.finish());
}

function sortedList(): Buffer {
  return written((writer) => writeList(writer, WORDS.toSorted(), (word) => writer.compactString(word)));
}

test('a large map is encoded in steps and only once, as a sorted list', () => {
  const { codec, work, largestStep, bytesOf } = setUp();
  const map = PersistentMap.from(WORDS.map((word) => [word, word]));
  expect(largestStep(codec.encode(map))).toBe(ITEMS_PER_STEP);
  work.values = 0;
  expect(bytesOf(map).equals(sortedList())).toBe(true);
  expect(work.values).toBe(0);
});

test('a large map is decoded in steps, from a copy of its bytes', () => {
  const { codec, work, largestStep, bytesOf } = setUp();
  const bytes = sortedList();
  const reader = new ByteReader(bytes);
  const map = codec.read(reader);
  bytes.fill(0);
  expect(bytesOf(map).equals(sortedList())).toBe(true);
  expect([reader.remaining, work.values]).toEqual([0, ITEMS_PER_STEP]);
  expect(largestStep(map.load())).toBe(ITEMS_PER_STEP);
  expect([...map.values()].sort()).toEqual(WORDS.toSorted());
});

test('a map that is partly decoded reads and changes like a whole one', () => {
  const { codec, bytesOf } = setUp();
  const partly = (): PersistentMap<string, string> => codec.read(new ByteReader(sortedList()));
  expect(partly().size).toBe(WORDS.length);
  expect(partly().get('word-999')).toBe('word-999');
  expect([...PersistentMap.empty<string, string>().changedSince(partly())]).toHaveLength(WORDS.length);
  const smaller = codec.read(new ByteReader(bytesOf(partly().withChanges([], ['word-999']))));
  expect([smaller.size, smaller.has('word-999')]).toEqual([WORDS.length - 1, false]);
});
