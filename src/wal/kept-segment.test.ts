import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { contentOf, makeEntries, R1, WalFixture } from '../../test/simulation/wal-fixture.ts';
import { logIndex, term } from '../std/brands.ts';
import { type KeptPlace, placeAfter, removeStamps, slotsEnd } from '../std/kept-place.ts';
import type { WalLoad } from '../std/wal-load.ts';
import type { SegmentKeeper } from './kept-segment.ts';
import { decodeSegmentHeader } from './segment.ts';
import type { Wal } from './wal.ts';

const hint = logIndex(0);
const SEGMENT_BYTES = 64 * 1024;

/** A WAL that writes to a kept segment. */
async function keptWal() {
  const state = { isHeavy: true, created: 0, decide: (_: WalLoad) => true };
  const keeper: SegmentKeeper = {
    entryBytesMin: 100,
    isWanted: (load) => state.isHeavy && state.decide(load),
    async create(sizeBytes) {
      const file = await fixture.mount!.openFile(`${++state.created}.kept`, { create: true });
      await file.truncate(sizeBytes);
      await file.sync();
      await fixture.mount!.syncDirectory('.');
      return state.created;
    },
    open: (id, options) => fixture.mount!.openFile(`${id}.kept`, options).catch(() => undefined),
    release: () => undefined,
    checkMissing: () => undefined,
  };
  const fixture = new WalFixture({ segmentBytes: SEGMENT_BYTES, keeping: { keeper, checkMs: 500, lapMs: 1e9 } });
  const wal = await fixture.open();
  wal.createReplica(R1, new Uint8Array());
  const append = async (bytes: number, count = 1) => {
    const entries = makeEntries(wal.lastIndex(R1) + 1, count, { bytes });
    wal.appendEntries(R1, entries, hint);
    await fixture.flush(wal);
    return entries;
  };
  while (lastPlace(wal) === undefined) await append(5_000);
  return { fixture, wal, state, append };
}

const lastPlace = (wal: Wal) => (wal.lastIndex(R1) === 0 ? undefined : wal.keptPlace(R1, wal.lastIndex(R1)));

function read({ platter }: WalFixture, place: KeptPlace, sizeBytes: number): Buffer {
  const path = `${place.keptId}.kept`;
  const bytes = platter.readBytes(path, place.position, sizeBytes);
  removeStamps(
    bytes,
    place,
    platter.readBytes(path, place.slotPosition, slotsEnd(place, sizeBytes) - place.slotPosition),
  );
  return Buffer.from(bytes);
}

function ringOf({ platter }: WalFixture, keptId: number): string {
  return platter.paths().find((path) => {
    const header = path.endsWith('.wal') && decodeSegmentHeader(platter.readBytes(path, 0, 512));
    return typeof header === 'object' && header.keptId === keptId;
  })!;
}

describe('A kept segment', () => {
  it('gives any part of a large entry back from its place alone', async () => {
    const entry = fc.record({
      bytes: fc.integer({ min: 1, max: 40_000 }),
      count: fc.integer({ min: 1, max: 3 }),
      from: fc.nat(),
      to: fc.nat(),
    });
    let reads = 0;
    await fc.assert(
      fc.asyncProperty(fc.array(entry, { minLength: 1, maxLength: 8 }), async (entries) => {
        const { fixture, wal, append } = await keptWal();
        for (const { bytes, count, from, to } of entries) {
          for (const { index, payload } of await append(bytes, count)) {
            const place = wal.keptPlace(R1, index);
            if (bytes < 100) expect(place).toBeUndefined();
            if (place === undefined) continue;
            const [start, last] = [from % bytes, to % bytes].sort((a, b) => a - b) as [number, number];
            expect(read(fixture, place, bytes).equals(payload[0]!)).toBe(true);
            const part = read(fixture, placeAfter(place, start), last + 1 - start);
            expect(part.equals(payload[0]!.subarray(start, last + 1))).toBe(true);
            reads++;
          }
        }
      }),
      { seed: 1, numRuns: 60 },
    );
    expect(reads).toBeGreaterThan(100);
  });

  it('names no place before the bytes are there, also of an entry that is moved', async () => {
    const { fixture, wal, append } = await keptWal();
    const pinned = wal.lastIndex(R1);
    wal.setCheckpoint(R1, { index: logIndex(pinned - 1), term: term(1), payload: new Uint8Array() });
    const [{ payload }] = makeEntries(pinned, 1, { bytes: 5_000 }) as [ReturnType<typeof makeEntries>[0]];
    const ids = new Set<number>();
    fixture.platter.onOperation = () => {
      const place = wal.keptPlace(R1, pinned);
      if (place !== undefined) ids.add(read(fixture, place, 5_000).equals(payload[0]!) ? place.keptId : -1);
      return undefined;
    };
    for (let round = 0; round < 200; round++) {
      await append(5_000);
      wal.truncate(R1, logIndex(pinned + 1));
    }
    expect(ids.size).toBeGreaterThan(1);
    expect(ids).not.toContain(-1);
  });

  it('has places for entries that are appended before its file is ready', async () => {
    const { fixture, wal } = await keptWal();
    const entries = makeEntries(wal.lastIndex(R1) + 1, Math.ceil((3 * SEGMENT_BYTES) / 5_000), { bytes: 5_000 });
    wal.appendEntries(R1, entries, hint);
    await fixture.flush(wal);
    for (const { index, payload } of entries)
      expect(read(fixture, wal.keptPlace(R1, index)!, 5_000).equals(payload[0]!)).toBe(true);
  });

  it('needs no new files of zeros for a follower that has a backlog', async () => {
    const { fixture, wal } = await keptWal();
    const count = Math.floor(SEGMENT_BYTES / 4 / 5_000);
    const lsns: number[] = [];
    let created = 0;
    fixture.platter.onOperation = ({ kind }) => {
      if (kind === 'rename') created++;
      return undefined;
    };
    for (let round = 0; round < 400; round++) {
      if (round === 100) created = 0;
      wal.appendEntries(R1, makeEntries(wal.lastIndex(R1) + 1, count, { bytes: 5_000 }), hint);
      wal.setCheckpoint(R1, { index: wal.lastIndex(R1), term: term(1), payload: new Uint8Array() });
      lsns.push(wal.appendedLsn);
      wal.flush();
      while (wal.flushedLsn < (lsns.at(-6) ?? 0)) await fixture.time.runFor(0.05);
    }
    expect(created).toBe(0);
  });

  it('is followed by another although it was filled during one slow flush', async () => {
    const { fixture, wal, state, append } = await keptWal();
    const shares: number[] = [];
    for (let round = 0; round < 100; round++) await append(5_000);
    state.decide = ({ busyShare }) => shares.push(busyShare) > 0;
    wal.appendEntries(
      R1,
      makeEntries(wal.lastIndex(R1) + 1, Math.ceil((3 * SEGMENT_BYTES) / 5_000), { bytes: 5_000 }),
      hint,
    );
    await fixture.flush(wal);
    expect(shares.length).toBeGreaterThan(1);
    expect(Math.min(...shares)).toBeGreaterThan(0.25);
  });

  it('is recovered like any other, and is not written again', async () => {
    const { fixture, wal, append } = await keptWal();
    for (let round = 0; round < 10; round++) await append(round % 2 === 0 ? 50 : 9_000, 2);
    const { keptId } = lastPlace(wal) ?? wal.keptPlace(R1, logIndex(wal.lastIndex(R1) - 2))!;
    const before = fixture.platter.readBytes(`${keptId}.kept`);
    fixture.powerLoss('lose');
    const again = await fixture.open();
    expect(again.storeDamage).toBeUndefined();
    expect(again.lastIndex(R1)).toBe(wal.lastIndex(R1));
    expect((await contentOf(fixture, again)).join()).toContain('sound');
    expect(Buffer.compare(fixture.platter.readBytes(`${keptId}.kept`), before)).toBe(0);
  });

  it.each(
    Object.entries({
      'its file is missing': (fixture: WalFixture, id: number) => fixture.platter.loseFile(`${id}.kept`),
      'its header is zeroed': (fixture: WalFixture, id: number) =>
        fixture.platter.damage(ringOf(fixture, id), 0, new Uint8Array(4096)),
      'its header is corrupt': (fixture: WalFixture, id: number) => fixture.platter.flipBit(ringOf(fixture, id), 45, 1),
    }),
  )('at the end of the WAL is corruption if %s', async (_, damage) => {
    const { fixture, wal } = await keptWal();
    const { keptId } = lastPlace(wal)!;
    fixture.powerLoss('lose');
    damage(fixture, keptId);
    expect((await fixture.open()).storeDamage).toBeDefined();
  });

  it('ends early when the load is light', async () => {
    const { fixture, wal, state, append } = await keptWal();
    state.isHeavy = false;
    await fixture.time.runFor(2_000);
    await append(5_000);
    expect(lastPlace(wal)).toBeUndefined();
  });
});
