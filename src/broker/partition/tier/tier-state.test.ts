import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { encodeSwept } from '../../../../test/support/stored-commands.ts';
import { encodeTieredList } from '../../../modules/tier/tiered-list.ts';
import { decodePartitionCommand, encodeTierCommand, type TierCommand } from '../partition-command.ts';
import { TierState } from './tier-state.ts';
import type { HeldExtent, TieredExtent } from './tiered-extent.ts';

const uint32 = fc.integer({ min: 0, max: 2 ** 32 - 1 });
const offset = fc.integer({ min: 0, max: Number.MAX_SAFE_INTEGER });
const nonce = fc.integer({ min: 0, max: 2 ** 48 }).map((value) => value.toString(16).padStart(16, '0'));
const anyExtent: fc.Arbitrary<TieredExtent> = fc.record({
  base: offset,
  next: offset,
  term: fc.integer({ min: 1, max: 2 ** 31 - 1 }),
  nonce,
  sizeBytes: uint32,
  indexBytes: uint32,
  checksum: uint32,
  maxTimestampMs: fc.integer({ min: -1, max: 2 ** 50 }),
});

const TERM = 3;
const extent = (base: number, next: number, term = TERM): TieredExtent => ({
  base,
  next,
  term,
  nonce: base.toString(16).padStart(16, '0'),
  sizeBytes: (next - base) * 100,
  indexBytes: 20,
  checksum: 0xdead_beef,
  maxTimestampMs: -1,
});

/** A state with these extents in a log that begins at 0. */
function tiered(...bounds: readonly number[]): TierState {
  const log = { startOffset: 0, endOffset: bounds.at(-1)! };
  return bounds
    .slice(1)
    .reduce((state, next, i) => state.add(extent(bounds[i]!, next), log, { term: TERM, timeMs: 7 })!, TierState.NONE);
}

describe('TierState', () => {
  it('keeps its invariants, is immutable and survives encoding, for any history', async () => {
    const step = fc.record({
      kind: fc.constantFrom(
        'append',
        'append',
        'add',
        'add',
        'add',
        'release',
        'start',
        'forget',
        'forgetOne',
        'clear',
      ),
      near: fc.integer({ min: -2, max: 12 }),
      size: fc.integer({ min: 0, max: 9 }),
      term: fc.constantFrom(TERM, TERM, TERM, 2),
    });
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 60 }), (steps) => {
        let state = TierState.NONE;
        const log = { startOffset: 0, endOffset: 0 };
        const added = new Set<string>();
        const forgotten = new Set<string>();
        const before: { state: TierState; bytes: Uint8Array }[] = [];
        for (const [index, { kind, near, size, term }] of steps.entries()) {
          before.push({ state, bytes: state.encode() });
          if (kind === 'append') log.endOffset += near + size + 2;
          else if (kind === 'add') {
            const base = (state.endOffset ?? log.startOffset) + (near < 3 ? near : 0);
            const next = { ...extent(base, base + size, term), nonce: index.toString(16).padStart(16, '0') };
            const result = state.add(next, log, { term: TERM, timeMs: index });
            if (result === undefined) continue;
            added.add(next.nonce);
            state = result;
          } else if (kind === 'release') state = state.release(state.releasedOffset + near);
          else if (kind === 'start') {
            log.startOffset = Math.min(log.endOffset, log.startOffset + Math.max(0, near));
            state = state.moveLogStart(log.startOffset, index);
          } else if (kind === 'clear') state = state.clear(log, index) ?? state;
          else if (kind === 'forgetOne') {
            const gone = state.dropped.slice(size, size + 1).map((each) => each.nonce);
            for (const each of gone) forgotten.add(each);
            state = state.forgetThese(new Set(gone));
          } else {
            for (const gone of state.dropped) if (gone.index <= index - size) forgotten.add(gone.nonce);
            state = state.forget(index - size);
          }
          const { extents, dropped, releasedOffset } = state;
          for (const [at, { base, next }] of extents.entries()) {
            expect(next).toBeGreaterThan(base);
            if (at > 0) expect(base).toBe(extents[at - 1]!.next);
            expect(state.extentAt(base)).toBe(extents[at]);
            expect(state.extentAt(next - 1)).toBe(extents[at]);
          }
          if (extents.length > 0) expect(state.extentAt(log.startOffset)).toBe(extents[0]);
          expect(releasedOffset).toBeLessThanOrEqual(state.endOffset ?? 0);
          expect(state.endOffset ?? 0).toBeLessThanOrEqual(log.endOffset);
          // Every object is tracked until it is deleted.
          const known = [...dropped, ...extents].map((each) => each.nonce);
          expect(known).toEqual([...added].filter((each) => !forgotten.has(each)));
          expect(TierState.decode(state.encode())).toEqual(state);
        }
        for (const { state, bytes } of before) expect(state.encode()).toEqual(bytes);
      }),
      { numRuns: 300 },
    );
  });

  it('rejects an extent that leaves a gap, overlaps, exceeds the log or is from another term', () => {
    const state = tiered(0, 10, 20);
    const log = { startOffset: 12, endOffset: 40 };
    const entry = { term: TERM, timeMs: 0 };
    expect(state.add(extent(20, 40), log, entry)?.endOffset).toBe(40);
    for (const refused of [extent(21, 30), extent(19, 30), extent(20, 41), extent(20, 20), extent(20, 30, 2)]) {
      expect(state.add(refused, log, entry)).toBeUndefined();
    }
  });

  it('begins with the extent that holds the log start, which may have moved while it was uploaded', () => {
    const entry = { term: TERM, timeMs: 0 };
    const empty = tiered(0, 10).moveLogStart(10, 5);
    expect(empty.extents).toEqual([]);
    expect(empty.add(extent(10, 20), { startOffset: 10, endOffset: 30 }, entry)?.extents).toHaveLength(1);
    expect(empty.add(extent(10, 20), { startOffset: 19, endOffset: 30 }, entry)?.extents).toHaveLength(1);
    expect(empty.add(extent(10, 20), { startOffset: 20, endOffset: 30 }, entry)).toBeUndefined();
    expect(empty.add(extent(12, 20), { startOffset: 10, endOffset: 30 }, entry)).toBeUndefined();
  });

  it('releases only uploaded records, and is not cleared while local records are missing', () => {
    const state = tiered(0, 10, 20);
    expect(TierState.NONE.release(5)).toBe(TierState.NONE);
    expect(state.release(99).releasedOffset).toBe(20);
    const released = state.release(15);
    expect(released.release(14)).toBe(released);
    expect(released.clear({ startOffset: 14, endOffset: 20 }, 1)).toBeUndefined();
    expect(released.clear({ startOffset: 15, endOffset: 20 }, 1)).toMatchObject({ extents: [], releasedOffset: 0 });
  });

  it('takes a list only for its own released extents and in its own term, and drops it with or without them', () => {
    const log = { startOffset: 0, endOffset: 4 };
    const entry = { term: TERM, index: 9 };
    const state = tiered(0, 1, 2, 3, 4).release(3);
    const extents = state.extents.slice(1, 3) as HeldExtent[];
    const { list } = encodeTieredList({ topicId: 't', partition: 0 }, { term: TERM, nonce: 'f'.repeat(16) }, extents);
    const change = { replaced: extents.map(({ nonce }) => nonce), entries: [list] };
    expect(state.relist(change, log, { ...entry, term: TERM + 1 })).toBeUndefined();
    expect(state.relist({ ...change, replaced: change.replaced.slice(1) }, log, entry)).toBeUndefined();
    expect(state.moveLogStart(2, 8).relist(change, log, entry)).toBeUndefined();
    expect(tiered(0, 1, 2, 3, 4).release(2).relist(change, log, entry)).toBeUndefined();

    const listed = state.relist(change, log, entry)!;
    expect(listed.relist({ replaced: [list.nonce], entries: extents.slice(1) }, log, entry)).toBeUndefined();
    const opened = listed.relist({ replaced: [list.nonce], entries: extents }, log, entry)!;
    const passed = listed.moveLogStart(3, 10);
    expect(opened.extents).toEqual(state.extents);
    expect([...opened.dropped, ...passed.dropped].map(({ whole }) => whole)).toEqual([undefined, undefined, list]);
    for (const each of [listed, opened, passed]) expect(TierState.decode(each.encode())).toEqual(each);
    expect([state.encode()[0], listed.encode()[0]]).toEqual([0, 5]);
  });

  it('has a small row for each of many extents', () => {
    const state = tiered(...Array.from({ length: 200 }, (_, i) => i * 10));
    expect(state.encode().length).toBeLessThan(200 * 50);
  });
});

describe('tier commands', () => {
  it('survive a round trip', async () => {
    const timeMs = fc.integer({ min: -1, max: 2 ** 50 });
    const anyCommand: fc.Arbitrary<TierCommand> = fc.oneof(
      fc.record({ kind: fc.constant('tiered' as const), timeMs, extent: anyExtent }),
      fc.record({ kind: fc.constant('released' as const), timeMs, to: offset }),
      fc.record({ kind: fc.constant('swept' as const), timeMs, throughIndex: offset }),
      fc.record({ kind: fc.constant('removed' as const), timeMs, nonces: fc.array(nonce, { maxLength: 5 }) }),
      fc.record({ kind: fc.constant('untiered' as const), timeMs }),
    );
    await fc.assert(
      fc.property(anyCommand, (command) => {
        const bytes =
          command.kind === 'swept' ? encodeSwept(command.timeMs, command.throughIndex) : encodeTierCommand(command);
        expect(decodePartitionCommand(bytes)).toEqual(command);
      }),
    );
  });

  it('have fixed bytes', () => {
    const command = encodeTierCommand({ kind: 'tiered', timeMs: 1, extent: extent(16, 32) });
    expect(Buffer.from(command).toString('hex')).toBe(
      '00070000000000000001' +
        '00000000000000100000000000000020' +
        '000000030000000000000010' +
        '0000064000000014deadbeefffffffffffffffff',
    );
  });
});
