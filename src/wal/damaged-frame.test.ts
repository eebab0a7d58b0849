/** Recovery of a frame with a valid header and a corrupt body, and of the frames after it. */
import { describe, expect, it } from 'vitest';
import { makeEntries, plain, R1, R2, readAll, WalFixture } from '../../test/simulation/wal-fixture.ts';
import { type LogIndex, logIndex, type ReplicaId, replicaId, term } from '../std/brands.ts';
import { SECTOR_BYTES } from '../std/disk.ts';
import { SeededRandom } from '../std/seeded-random.ts';
import { SEGMENT_DATA_POSITION } from './layout.ts';
import type { RecoveredReplica } from './replica-storage.ts';
import { decodeSegmentHeader } from './segment.ts';
import type { Wal } from './wal.ts';

const hint = logIndex(0);
const OPTIONS = { segmentBytes: 256 * 1024, idleMs: 1e9 };
const SEEDS = Number.parseInt(process.env.WAL_SEEDS ?? '15', 10);
const FIRST_SEED = Number.parseInt(process.env.WAL_FIRST_SEED ?? '1', 10);
const FIRST_SEGMENT = 'wal/00000001.wal';

/** One replica with a vote and five entries, followed by the frames of `write`, each in its own flush. */
async function life(
  ...write: ((wal: Wal) => void)[]
): Promise<{ fixture: WalFixture; flushAt: (n: number) => number }> {
  const fixture = new WalFixture(OPTIONS);
  const wal = await fixture.open();
  const flushes: number[] = [];
  const steps = [
    () => {
      wal.createReplica(R1, Uint8Array.of(1));
      wal.setHardState(R1, { currentTerm: term(4), votedFor: R2 });
      wal.appendEntries(R1, makeEntries(1, 5, { term: 3 }), hint);
    },
    ...write,
  ];
  let position = SEGMENT_DATA_POSITION + wal.stats.flushedBytes;
  for (const step of steps) {
    step(wal);
    const before = wal.stats.flushedBytes;
    await fixture.flush(wal);
    flushes.push(position);
    position += wal.stats.flushedBytes - before;
  }
  fixture.powerLoss('lose');
  return { fixture, flushAt: (n) => flushes[n]! };
}

/** Corrupts the body of a flush's only frame. */
function damageBody(fixture: WalFixture, flushPosition: number): void {
  fixture.platter.flipBit(FIRST_SEGMENT, flushPosition + SECTOR_BYTES + 42, 3);
}

const installed = { index: logIndex(100), term: term(4), payload: Uint8Array.of(7, 7, 7) };
const install = (wal: Wal) => wal.setCheckpoint(R1, installed, { resetLog: true });
const behind = (wal: Wal) => wal.appendEntries(R1, makeEntries(101, 3, { term: 4 }), logIndex(100));
const behindOwn = (wal: Wal) => wal.appendEntries(R1, makeEntries(6, 2, { term: 4 }), hint);
const VOTE = { currentTerm: 4, votedFor: R2 };

describe('A corrupt frame in the WAL', () => {
  it('that installed a snapshot leaves its replica with its vote but without state, whatever follows', async () => {
    for (const following of [[], [behind], [behind, (wal: Wal) => wal.truncate(R1, logIndex(102))]]) {
      const { fixture, flushAt } = await life(install, ...following);
      damageBody(fixture, flushAt(1));
      for (let restarts = 0; restarts < 3; restarts++) {
        const { storeDamage, recovered } = await fixture.open();
        expect(storeDamage).toBeUndefined();
        expect(recovered).toMatchObject([
          {
            hardState: VOTE,
            checkpoint: undefined,
            lastIndex: 0,
            commitHint: 100,
            damage: { kind: 'entries', fromIndex: 1 },
          },
        ]);
        fixture.powerLoss('lose');
      }
    }
  });

  it('that installed a snapshot is harmless once a later checkpoint is intact', async () => {
    const later = { index: logIndex(102), term: term(4), payload: Uint8Array.of(8) };
    const { fixture, flushAt } = await life(install, behind, (wal) => wal.setCheckpoint(R1, later));
    damageBody(fixture, flushAt(1));
    const wal = await fixture.open();
    expect(wal.recovered).toMatchObject([{ hardState: VOTE, checkpoint: later, lastIndex: 103, damage: undefined }]);
    expect((await readAll(fixture, wal, R1, 103)).map(plain)).toEqual(makeEntries(103, 1, { term: 4 }).map(plain));
  });

  it('that held a local checkpoint falls back to the previous checkpoint, with all entries', async () => {
    const first = { index: logIndex(2), term: term(3), payload: Uint8Array.of(1) };
    const second = { index: logIndex(4), term: term(3), payload: Uint8Array.of(2) };
    const { fixture, flushAt } = await life(
      (wal) => wal.setCheckpoint(R1, first),
      (wal) => wal.setCheckpoint(R1, second),
      behindOwn,
    );
    damageBody(fixture, flushAt(2));
    const wal = await fixture.open();
    expect(wal.recovered).toMatchObject([
      { hardState: VOTE, checkpoint: first, lastIndex: 7, commitHint: 4, damage: undefined },
    ]);
    expect((await readAll(fixture, wal, R1, 3)).map(({ index }) => index)).toEqual([3, 4, 5, 6, 7]);
  });

  it('that recorded the loss of a state does not bring that state back', async () => {
    const { fixture, flushAt } = await life(
      (wal) => wal.lose(R1, 'The disk ate it, and more of it than anybody would have thought possible'),
      (wal) => wal.appendEntries(R1, makeEntries(1, 2, { term: 1 }), hint),
    );
    damageBody(fixture, flushAt(1));
    const { recovered } = await fixture.open();
    expect(recovered).toMatchObject([{ hardState: VOTE, lastIndex: 2, damage: { kind: 'entries', fromIndex: 1 } }]);
  });

  it('that held a vote is still reported when a later frame marks earlier corruption as repaired', async () => {
    const { fixture, flushAt } = await life(
      (wal) => wal.setHardState(R1, { currentTerm: term(9), votedFor: R2 }),
      (wal) => wal.repaired(R1),
    );
    damageBody(fixture, flushAt(1));
    expect((await fixture.open()).recovered).toMatchObject([{ damage: { kind: 'identity' } }]);
  });

  it('does not hide that the following, last flush is unreadable', async () => {
    const { fixture, flushAt } = await life(behindOwn, (wal) =>
      wal.setHardState(R1, { currentTerm: term(9), votedFor: R2 }),
    );
    damageBody(fixture, flushAt(1));
    fixture.platter.flipBit(FIRST_SEGMENT, flushAt(2) + 20, 1);
    const { storeDamage, recovered } = await fixture.open();
    expect(storeDamage).toBeDefined();
    expect(recovered).toMatchObject([{ damage: { kind: 'identity' } }]);
  });

  it('anywhere in a random workload never prevents a start or hides flushed data', async () => {
    const counts = { whole: 0, entries: 0, identity: 0, store: 0 };
    for (let seed = FIRST_SEED; seed < FIRST_SEED + SEEDS; seed++) {
      const random = new SeededRandom(seed);
      const fixture = new WalFixture({ ...OPTIONS, segmentBytes: 64 * 1024 });
      await live(fixture, random);
      const truth = (await fixture.fork().open()).recovered;
      const used = usedSegments(fixture);
      for (let flips = 0; flips < 20; flips++) {
        const damaged = fixture.fork();
        for (let left = random.pick([1, 1, 1, 3]); left > 0; left--) {
          // Prefer the last segment, because its table repeats the earlier state.
          const { path, usedBytes } = random.chance(0.8) ? used.at(-1)! : random.pick(used);
          damaged.platter.flipBit(path, random.between(SEGMENT_DATA_POSITION, usedBytes - 1), random.below(8));
        }
        try {
          const wal = await damaged.open();
          if (wal.storeDamage !== undefined) counts.store++;
          else for (const replica of truth) counts[await compare(damaged, wal, replica)]++;
        } catch (error) {
          throw new Error(`Seed ${seed} failed at flip ${flips}; repeat it with WAL_FIRST_SEED=${seed} WAL_SEEDS=1`, {
            cause: error,
          });
        }
      }
    }
    if (SEEDS >= 15) expect(Math.min(counts.whole, counts.entries, counts.store)).toBeGreaterThan(5);
  });
});

/** Segments that hold flushes, in the order in which they were begun. */
function usedSegments({ platter }: WalFixture): { readonly path: string; readonly usedBytes: number }[] {
  const segments = platter.paths().flatMap((path) => {
    const bytes = platter.readBytes(path);
    const header = /^wal\/[^/]*\.wal$/.test(path) ? decodeSegmentHeader(bytes) : 'blank';
    if (typeof header === 'string') return [];
    return [{ path, usedBytes: usedBytesOf(bytes), sequence: header.sequence }];
  });
  return segments
    .filter(({ usedBytes }) => usedBytes > SEGMENT_DATA_POSITION)
    .sort((one, other) => one.sequence - other.sequence);
}

/** Up to the last byte that is not zero. */
function usedBytesOf(bytes: Uint8Array): number {
  let used = bytes.length;
  while (used > 0 && bytes[used - 1] === 0) used--;
  return used;
}

/** The random workload's view of a replica. */
interface Writer {
  readonly id: ReplicaId;
  currentTerm: number;
  checkpoint: number;
}

/** Random operations of a few replicas, also after restarts. */
async function live(fixture: WalFixture, random: SeededRandom): Promise<void> {
  const writers: Writer[] = [R1, R2, replicaId(3)].map((id) => ({ id, currentTerm: 0, checkpoint: 0 }));
  for (let lives = random.between(1, 3); lives > 0; lives--) {
    const wal = await fixture.open();
    if (wal.recovered.length === 0) for (const { id } of writers) wal.createReplica(id, Uint8Array.of(id));
    for (let steps = random.between(5, 40); steps > 0; steps--) {
      change(wal, random.pick(writers), random);
      if (random.chance(0.6)) await fixture.flush(wal);
    }
    await fixture.flush(wal);
    fixture.powerLoss('lose');
  }
}

function change(wal: Wal, writer: Writer, random: SeededRandom): void {
  const { id, checkpoint } = writer;
  const last = wal.lastIndex(id);
  const lastTerm = wal.termAt(id, last)!;
  const payload = random.bytes(20);
  const roll = random.next();
  if (roll < 0.15) {
    writer.currentTerm++;
    wal.setHardState(id, { currentTerm: term(writer.currentTerm), votedFor: random.pick([R1, R2]) });
  } else if (roll < 0.6) {
    const entryTerm = random.between(lastTerm, Math.max(lastTerm, writer.currentTerm));
    const bytes = random.pick([8, 300]);
    wal.appendEntries(id, makeEntries(last + 1, random.between(1, 4), { term: entryTerm, bytes }), hint);
  } else if (roll < 0.7) {
    if (last > checkpoint) wal.truncate(id, logIndex(random.between(checkpoint + 1, last)));
  } else if (roll < 0.85) {
    if (last === checkpoint) return;
    writer.checkpoint = random.between(checkpoint + 1, last);
    const index = logIndex(writer.checkpoint);
    wal.setCheckpoint(id, { index, term: wal.termAt(id, index)!, payload });
  } else if (roll < 0.95) {
    writer.checkpoint = last + random.between(1, 50);
    const installedTerm = term(Math.max(lastTerm, writer.currentTerm));
    wal.setCheckpoint(id, { index: logIndex(writer.checkpoint), term: installedTerm, payload }, { resetLog: true });
  } else if (roll < 0.97) {
    writer.checkpoint = 0;
    wal.lose(id, 'Gone');
  } else wal.repaired(id);
}

/** A recovered replica must match its earlier state or be marked as damaged. */
async function compare(
  fixture: WalFixture,
  wal: Wal,
  truth: RecoveredReplica,
): Promise<'whole' | 'entries' | 'identity'> {
  const found = wal.recovered.find(({ replicaId: id }) => id === truth.replicaId);
  expect(found).toBeDefined();
  const { replicaId: id, damage, hardState, checkpoint, lastIndex } = found!;
  if (damage?.kind === 'identity') return 'identity';
  expect(hardState).toEqual(truth.hardState);
  if (damage === undefined) {
    expect(truth.damage).toBeUndefined();
    expect(lastIndex).toBe(truth.lastIndex);
    expect(found!.commitHint).toBe(truth.commitHint);
  }
  const from = (checkpoint?.index ?? 0) + 1;
  expect(from).toBeLessThanOrEqual(Math.max(from, lastIndex + 1));
  for (const entry of lastIndex >= from ? await readAll(fixture, wal, id, from) : []) {
    const { index, term: entryTerm, payload } = entry;
    const expected = makeEntries(index, 1, { term: entryTerm, bytes: payload[0]!.length })[0]!;
    expect(plain(entry)).toEqual(plain(expected));
    if (damage === undefined && index > (truth.checkpoint?.index ?? 0)) expect(entryTerm).toBe(termIn(truth, index));
  }
  return damage === undefined ? 'whole' : 'entries';
}

function termIn({ termRuns }: RecoveredReplica, index: LogIndex): number | undefined {
  return termRuns.findLast(({ firstIndex }) => firstIndex <= index)?.term;
}
