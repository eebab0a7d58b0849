import { readFileSync } from 'node:fs';
import { brotliDecompressSync } from 'node:zlib';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import {
  batchesCommand,
  type FixtureOptions,
  moveLogStartCommand,
  PartitionFixture,
  testBatch,
} from '../../../../test/support/partition-fixture.ts';
import { encodeRecordBatch } from '../../../kafka-protocol/records.ts';
import type { StateCheckpoint } from '../../../raft/state-machine.ts';
import { replaceFile } from '../../../std/replace-file.ts';
import { SeededRandom } from '../../../std/seeded-random.ts';
import { firstTermOf } from '../../../std/term-era.ts';
import { encodeCompactionCommand } from '../partition-command.ts';

const OPTIONS = {
  settings: { segmentBytes: 3_000, indexIntervalBytes: 200 },
  sizes: { copyPieceBytes: 500, copyWriteBytes: 500, copySaveBytes: 1_000 },
};
const BATCH = batchesCommand([testBatch({ valueBytes: 400 })]);

/** A follower, and the checkpoint that its WAL would have. */
class Follower extends PartitionFixture {
  stored: StateCheckpoint | undefined;
  receivedBytes = 0;

  /** Resolves to whether the transfer has ended before the link broke. With `isKilled`, the process dies there. */
  async copyFrom(leader: PartitionFixture, piecesMax = Number.POSITIVE_INFINITY, isKilled = false): Promise<boolean> {
    const source = (await this.time.settle(leader.stateMachine.openCatchUp(this.stateMachine.catchUpPosition())))!;
    let kill = (): void => undefined;
    const killed = new Promise<undefined>((resolve) => {
      kill = () => resolve(undefined);
    });
    const count = (piece: Uint8Array): Uint8Array => {
      this.receivedBytes += piece.length;
      return piece;
    };
    async function* pieces(): AsyncGenerator<Uint8Array> {
      for (let sent = 0; sent < piecesMax; sent++) {
        const piece = await source.next();
        if (piece === undefined) return;
        yield count(piece);
      }
      if (!isKilled) throw new Error('The link is down');
      await new Promise(() => kill());
    }
    const keepOld = async (checkpoint: StateCheckpoint): Promise<void> => this.store(checkpoint);
    const installing = this.stateMachine.installCatchUp({ ...source, pieces, keepOld }).catch((error: Error) => {
      if (error.message !== 'The link is down') throw error;
    });
    const checkpoint = await this.time.settle(Promise.race([installing, killed])).finally(() => source.close());
    if (checkpoint) this.store(checkpoint);
    else if (isKilled) await this.restart();
    return Boolean(checkpoint);
  }

  store(checkpoint: StateCheckpoint): void {
    this.stored = checkpoint;
    this.stateMachine.checkpointDurable(checkpoint.index);
  }

  async restart(): Promise<void> {
    await this.time.drain();
    this.platter.crash(new SeededRandom(this.receivedBytes));
    await this.start(this.stored);
  }
}

async function pair(options: FixtureOptions = {}): Promise<[PartitionFixture, Follower]> {
  const leader = new PartitionFixture(OPTIONS);
  const follower = new Follower({ ...OPTIONS, time: leader.time, ...options });
  for (const fixture of [leader, follower]) await fixture.start();
  return [leader, follower];
}

function append(count: number, ...fixtures: readonly PartitionFixture[]): void {
  for (let left = count; left > 0; left--) for (const fixture of fixtures) fixture.apply(BATCH);
}

async function bytesOf(fixture: PartitionFixture): Promise<string> {
  return Buffer.concat((await fixture.readAll()).map(({ bytes }) => bytes)).toString('hex');
}

it.each([
  ['a broken link', false],
  ['power loss', true],
])('sends each batch about once, although %s keeps interrupting the copy', async (_, isKilled) => {
  const [leader, follower] = await pair();
  append(10, leader, follower);
  append(200, leader);
  let attempts = 1;
  while (!(await follower.copyFrom(leader, 60, isKilled))) expect(++attempts).toBeLessThan(10);
  expect(attempts).toBeGreaterThan(2);
  expect(follower.receivedBytes).toBeLessThan(1.3 * leader.stateMachine.log.sizeBytes);
  await follower.restart();
  expect(await bytesOf(follower)).toBe(await bytesOf(leader));
  await follower.time.settle(follower.stateMachine.log.tidy());
  expect(follower.platter.paths().filter((path) => path.includes('copy'))).toEqual([]);
});

it('continues with leaders that are compacted to different degrees, and ends with their bytes', async () => {
  const interruptions = fc.array(
    fc.record({ pieces: fc.integer({ min: 1, max: 5 }), isKilled: fc.boolean(), from: fc.nat(1) }),
    {
      maxLength: 25,
    },
  );
  await fc.assert(
    fc.property(fc.nat(), interruptions, async (seed, attempts) => {
      const [compacted, follower] = await pair();
      const untouched = new PartitionFixture({ ...OPTIONS, time: compacted.time });
      await untouched.start();
      const random = new SeededRandom(seed);
      const apply = (command: Uint8Array): unknown => [compacted, untouched].map((each) => each.apply(command));
      for (let count = 0; count < 20; count++) {
        const records = Array.from({ length: 4 }, () => ({
          timestamp: 0,
          key: Buffer.from(`${random.below(40)}`),
          value: random.chance(0.4) ? null : Buffer.alloc(150),
        }));
        apply(batchesCommand([encodeRecordBatch(records)]));
      }
      apply(encodeCompactionCommand({ kind: 'compact', timeMs: -1, to: 80, removeTo: 0, rules: 2 }));
      await compacted.compact();
      let isDone = false;
      for (const { pieces, isKilled, from } of attempts)
        isDone ||= await follower.copyFrom([compacted, untouched][from]!, pieces, isKilled);
      if (!isDone) await follower.copyFrom(untouched);
      await follower.restart();
      await follower.compact();
      expect(await bytesOf(follower)).toBe(await bytesOf(compacted));
      expect([follower.failures, follower.damages]).toEqual([[], []]);
    }),
    { seed: 1, numRuns: 40 },
  );
});

it('ends a log with a batch if one leader has compacted its last records away and the next has not', async () => {
  const [compacted, follower] = await pair({ settings: { segmentBytes: 100_000 } });
  const untouched = new PartitionFixture({ ...OPTIONS, time: compacted.time });
  await untouched.start();
  const records = [Buffer.alloc(600), null].map((value, key) => ({ timestamp: 0, key: Buffer.from(`${key}`), value }));
  for (const leader of [compacted, untouched]) {
    leader.apply(batchesCommand([encodeRecordBatch(records)]));
    leader.apply(encodeCompactionCommand({ kind: 'compact', timeMs: -1, to: 2, removeTo: 2, rules: 2 }));
  }
  await compacted.compact();
  await follower.copyFrom(compacted, 2);
  expect(follower.stateMachine.incoming.kept).toMatchObject({ from: 0, to: 1 });
  await follower.copyFrom(untouched);
  expect(await bytesOf(follower)).toBe(await bytesOf(compacted));
});

it('starts over after a recovery, which may have given its offsets to other records', async () => {
  const [leader, follower] = await pair();
  append(50, leader);
  await follower.copyFrom(leader, 30);
  const recovered = new PartitionFixture({ ...OPTIONS, time: leader.time });
  await recovered.start();
  for (let count = 0; count < 60; count++) recovered.apply(batchesCommand([testBatch()]), firstTermOf(1));
  await follower.copyFrom(recovered);
  expect(await bytesOf(follower)).toBe(await bytesOf(recovered));
});

it('waits for a new leader to reach the state of the partial copy, as long as that leader makes progress', async () => {
  const [leader, follower] = await pair();
  const { time } = leader;
  const heir = new PartitionFixture({ ...OPTIONS, time });
  await heir.start();
  append(50, leader, heir);
  append(5, leader);
  await follower.copyFrom(leader, 30);
  for (let count = 0; count < 4; count++) {
    append(1, heir);
    expect(await time.settle(heir.stateMachine.openCatchUp(follower.stateMachine.catchUpPosition()))).toBeUndefined();
    await time.runFor(6_000);
  }
  await follower.copyFrom(heir);
  expect(await bytesOf(follower)).toBe(await bytesOf(heir));
});

it('needs no room for an expired log, and remembers that it has dropped it', async () => {
  const [leader, follower] = await pair({ catchUpFreeBytesMin: 1_000 });
  append(200, leader, follower);
  follower.store(await follower.checkpoint());
  follower.platter.capacityBytes = 1.3 * follower.platter.usedBytes;
  append(150, leader);
  leader.apply(moveLogStartCommand(150));
  await follower.copyFrom(leader, 20, true);
  const { expiredTo, log, hasAllRecords } = follower.stateMachine;
  expect([expiredTo, log.localStartOffset, log.startOffset, hasAllRecords]).toEqual([150, 150, 0, true]);
  await follower.copyFrom(leader);
  expect(follower.stateMachine.expiredTo).toBeUndefined();
  expect(await bytesOf(follower)).toBe(await bytesOf(leader));
});

it('drops the part of a partial copy that has expired meanwhile', async () => {
  const [leader, follower] = await pair();
  append(100, leader);
  await follower.copyFrom(leader, 60);
  leader.apply(moveLogStartCommand(30));
  await follower.copyFrom(leader, 2, true);
  expect(follower.stateMachine.incoming.kept?.from).toBe(30);
  await follower.copyFrom(leader);
  expect(await bytesOf(follower)).toBe(await bytesOf(leader));
});

it('continues a copy that feature level 17 has stored, beside a log whose expired segments are gone', async () => {
  const archive = readFileSync(new URL('../../../../test/stored-data/version-17.copy', import.meta.url));
  const { checkpoint, files } = JSON.parse(`${brotliDecompressSync(archive)}`);
  const [leader, follower] = await pair();
  follower.platter.kill(new SeededRandom(1));
  const disk = follower.platter.mount();
  await follower.time.settle(disk.makeDirectory(follower.stateMachine.log.directory));
  for (const [path, content] of Object.entries<string>(files))
    await follower.time.settle(replaceFile(disk, path, Buffer.from(content, 'base64')));
  follower.platter.kill(new SeededRandom(1));
  await follower.start({ ...checkpoint, payload: Buffer.from(checkpoint.payload, 'base64') });
  expect(follower.stateMachine.expiredTo).toBe(12);
  expect(follower.stateMachine.incoming.kept).toEqual({ from: 20, to: 29, index: 41, term: 1 });
  append(40, leader);
  leader.apply(moveLogStartCommand(15));
  await follower.copyFrom(leader);
  expect((await follower.readAll()).map(({ baseOffset }) => baseOffset - 15)).toEqual([...Array(25).keys()]);
});
