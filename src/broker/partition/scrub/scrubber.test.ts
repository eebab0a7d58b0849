/** Tests the scrubber in isolation. For whole clusters, see test/simulation/damaged-partition.test.ts. */

import { describe, expect, it } from 'vitest';
import { batchesCommand, PartitionFixture, testBatch } from '../../../../test/support/partition-fixture.ts';
import type { Member } from '../../../raft/core/types.ts';
import { type BrokerId, brokerId, groupId, replicaId } from '../../../std/brands.ts';
import { SILENT_LOG } from '../../../std/log.ts';
import { stampStoredBatch, storedSizeBytes } from '../log/stored-batch.ts';
import type { ScrubTarget } from './partition-repair.ts';
import { SCRUB_POSITION_FILE } from './scrub-position.ts';
import { Scrubber, type ScrubberOptions } from './scrubber.ts';

type Handler = (from: BrokerId, payload: Uint8Array) => Promise<Uint8Array>;

/** `count` replicas with the same 200 batches on separate disks. Broker 1 leads, and the last ones are learners. */
async function replicas(count: number, bytesPerSecond = 10 ** 9, learnerCount = 0, scale = 1) {
  const first = new PartitionFixture({ replicaId: 1, settings: { segmentBytes: 8_000 * scale } });
  const { time } = first;
  const fixtures = [first];
  for (let id = 2; id <= count; id++) {
    // Use different segment boundaries.
    fixtures.push(new PartitionFixture({ replicaId: id, time, settings: { segmentBytes: 5_000 * id * scale } }));
  }
  const handlers = new Map<string, Handler>();
  const members = fixtures.map(({ options }): Member => {
    const id = options.replicaId!;
    return { replicaId: replicaId(id), brokerId: brokerId(id), storeId: `${id}` };
  });
  const voters = members.slice(0, count - learnerCount);
  const membership = { voters, votersOutgoing: [], learners: members.slice(count - learnerCount) };
  const dead = new Set<number>();
  const again: number[] = [];
  const options: ScrubberOptions[] = [];
  const targets: ScrubTarget[] = [];
  for (const [at, fixture] of fixtures.entries()) {
    await fixture.start();
    for (let i = 0; i < 200; i++)
      fixture.apply(batchesCommand([testBatch({ records: 1 + (i % 3), valueBytes: 150 * scale })]));
    const checkpoint = await fixture.checkpoint();
    fixture.stateMachine.checkpointDurable(checkpoint.index);
    const id = brokerId(at + 1);
    const { log } = fixture.stateMachine;
    const target: ScrubTarget = {
      group: { groupId: groupId(5), replicaId: replicaId(at + 1), role: at === 0 ? 'leader' : 'follower', membership },
      name: 'orders-3',
      log,
      stateFlaw: () => fixture.stateMachine.stateFlaw(),
    };
    targets.push(target);
    const raft: ScrubberOptions['raft'] = {
      isBrokerLive: (broker) => !dead.has(broker),
      serve: (service, handler) => handlers.set(`${id} ${service}`, handler),
      request: async (to, service, payload, timeoutMs) => {
        if (dead.has(to)) throw new Error('It is dead');
        const sinceMs = time.now;
        const response = await handlers.get(`${to} ${service}`)!(id, payload);
        if (time.now - sinceMs > timeoutMs) throw new Error('It timed out');
        return response;
      },
    };
    const { resources } = fixture;
    const { clock, timers } = resources;
    options.push({
      brokerId: id,
      raft,
      resources,
      clock,
      timers,
      log: SILENT_LOG,
      bytesPerSecond,
      intervalMs: 10_000,
      targets: () => [target],
      targetOf: () => target,
      checkpointAgain: () => again.push(id),
      fail: (error) => {
        throw error;
      },
    });
  }
  const scrubbers = options.map((each) => new Scrubber(each));
  const logPaths = (at: number): string[] => fixtures[at]!.platter.paths().filter((path) => path.endsWith('.log'));
  const contents = (at: number): Buffer =>
    Buffer.concat(logPaths(at).map((path) => fixtures[at]!.platter.readBytes(path)));
  return { time, fixtures, scrubbers, targets, logPaths, contents, dead, again, options };
}

describe('The scrubber', () => {
  it('compares all data of healthy replicas and finds nothing', async () => {
    const { time, scrubbers, contents } = await replicas(3);
    await time.settle(scrubbers[0]!.scrubNow());
    const { pass, isRunning, rows } = scrubbers[0]!.report;
    expect([pass, isRunning]).toEqual([1, false]);
    expect(rows).toMatchObject([
      { name: 'orders-3', bytes: contents(0).length, found: 0, mismatches: 0, state: 'whole' },
    ]);
    expect(rows[0]!.rangesCompared).toBeGreaterThan(3);
    expect(scrubbers[0]!.metrics.rangesVerified).toBe(rows[0]!.rangesCompared);
    // Each follower read as much as the leader.
    expect(scrubbers.map(({ metrics }) => metrics.bytes)).toEqual(
      contents(0).length === 0 ? [] : Array(3).fill(contents(0).length),
    );
    expect(contents(1).equals(contents(0)) && contents(2).equals(contents(0))).toBe(true);
  });

  it.each([1024, 2 ** 23])('compares segments that take several reads, at %d bytes a second', async (rate) => {
    const { time, fixtures, scrubbers, logPaths } = await replicas(2, rate, 0, 200);
    const other = testBatch({ records: 1, valueBytes: 150 * 200, timestampMs: 77 });
    stampStoredBatch(other, 0, 0, 1);
    fixtures[1]!.platter.damage(logPaths(1)[0]!, 0, other);
    const leader = scrubbers[0]!;
    leader.start();
    await time.runUntilTrue(() => leader.metrics.bytes > 4_000_000, 10_000_000);
    leader.stop();
    expect(leader.metrics).toMatchObject({ mismatches: 1, damageFound: 0 });
    expect(leader.metrics.rangesVerified).toBeGreaterThan(0);
  });

  it('ignores corruption in records that peers may have released', async () => {
    const { time, fixtures, scrubbers, logPaths, contents } = await replicas(3);
    const { log } = fixtures[0]!.stateMachine;
    const middle = Math.floor(log.endOffset / 2);
    for (const { stateMachine } of fixtures) stateMachine.log.release(middle);
    expect(new Set(fixtures.map(({ stateMachine }) => stateMachine.log.localStartOffset)).size).toBe(3);
    // The first batch of a segment that is needed in part.
    const path = log.segments[0]!.logPath;
    expect(logPaths(0)).toContain(path);
    fixtures[0]!.platter.flipBit(path, 100, 3);
    await time.settle(scrubbers[0]!.scrubNow());
    expect(scrubbers[0]!.report.rows).toMatchObject([{ found: 0, mismatches: 0, state: 'whole' }]);
    expect(scrubbers[0]!.report.rows[0]!.bytes).toBeLessThan(contents(0).length * 0.6);
    expect(scrubbers[0]!.metrics.rangesVerified).toBeGreaterThan(1);
    // Later corruption is still repaired.
    fixtures[0]!.platter.flipBit(logPaths(0).at(-1)!, 500, 3);
    await time.settle(scrubbers[0]!.scrubNow());
    expect(scrubbers[0]!.report.rows).toMatchObject([{ found: 1, repaired: 1, state: 'whole' }]);
  });

  it('repairs from tiered storage when no peer can help', async () => {
    const { time, fixtures, scrubbers, logPaths, contents, dead, targets } = await replicas(2);
    const whole = contents(0);
    const batches = await fixtures[1]!.readAll();
    dead.add(2);
    targets[0]!.readTiered = async (offset) => {
      const from = batches.findIndex(({ nextOffset }) => nextOffset > offset);
      return Buffer.concat(batches.slice(from, from + 5).map(({ bytes }) => bytes));
    };
    fixtures[0]!.platter.flipBit(logPaths(0)[1]!, 500, 3);
    fixtures[0]!.platter.loseFile(logPaths(0)[0]!);
    await time.settle(scrubbers[0]!.scrubNow());
    expect(scrubbers[0]!.report.rows).toMatchObject([{ found: 2, repaired: 2, state: 'whole' }]);
    expect(contents(0).equals(whole)).toBe(true);
  });

  it.each([true, false])(
    'counts the repairs of a background pass during a request, not before it: %s',
    async (isDuring) => {
      const { time, fixtures, scrubbers, logPaths, targets, options } = await replicas(2, 4_000);
      const next = { ...targets[0]!, name: 'orders-4', group: { ...targets[1]!.group, groupId: groupId(6) } };
      const scrubber = new Scrubber({ ...options[0]!, targets: () => [targets[0]!, next] });
      fixtures[0]!.platter.loseFile(logPaths(0)[1]!);
      scrubber.start();
      await time.runUntilTrue(() => scrubber.report.rows.length === (isDuring ? 1 : 2), 300_000);
      const { pass, rows } = await time.settle(scrubber.scrubNow());
      const count = isDuring ? 1 : 0;
      expect([pass, scrubber.metrics.replicasRepaired]).toEqual([2, 1]);
      expect(rows).toMatchObject([
        { found: count, repaired: count, state: 'whole' },
        { found: 0, repaired: 0 },
      ]);
      for (const each of [scrubber, ...scrubbers]) each.stop();
    },
  );

  it('repairs a corrupt byte anywhere in a batch', async () => {
    const { time, fixtures, scrubbers, logPaths, contents } = await replicas(2);
    const whole = contents(1);
    const [path] = logPaths(0);
    const { length } = fixtures[0]!.platter.readBytes(path!);
    // All of the first header, and a sample of the rest.
    const positions = [
      ...Array(61).keys(),
      ...Array.from({ length: 15 }, (_, i) => Math.floor(((i + 1) * length) / 16)),
    ];
    for (const position of positions) {
      fixtures[0]!.platter.flipBit(path!, position, position % 8);
      await time.settle(scrubbers[0]!.scrubNow());
      expect(scrubbers[0]!.report.rows).toMatchObject([{ found: 1, repaired: 1, state: 'whole' }]);
      expect(contents(0).equals(whole), `byte ${position}`).toBe(true);
    }
    expect(scrubbers[0]!.metrics).toMatchObject({ mismatches: 0, replicasRepaired: positions.length });
  });

  it('reports a corrupt replica while its peers are offline, and repairs it later', async () => {
    const { time, fixtures, scrubbers, logPaths, contents, dead } = await replicas(2);
    const whole = contents(1);
    fixtures[0]!.platter.flipBit(logPaths(0)[1]!, 500, 1);
    const damaged = contents(0);
    dead.add(2);
    await time.settle(scrubbers[0]!.scrubNow());
    expect(scrubbers[0]!.report.rows).toMatchObject([{ found: 1, repaired: 0, state: 'damaged' }]);
    await time.runFor(60_000);
    expect(scrubbers[0]!.damagedReplicas).toBe(1);
    expect(contents(0).equals(damaged)).toBe(true);
    dead.delete(2);
    await time.runFor(20_000);
    expect([scrubbers[0]!.damagedReplicas, scrubbers[0]!.metrics.replicasRepaired]).toEqual([0, 1]);
    expect(contents(0).equals(whole)).toBe(true);
  });

  it('stops even if unrepaired corruption remains', async () => {
    const { time, fixtures, scrubbers, logPaths, dead } = await replicas(2);
    fixtures[0]!.platter.flipBit(logPaths(0)[1]!, 500, 1);
    dead.add(2);
    await time.settle(scrubbers[0]!.scrubNow());
    scrubbers[0]!.stop();
    // This would hang if the retry loop kept running.
    await time.runFor(20_000);
    expect([scrubbers[0]!.damagedReplicas, scrubbers[0]!.metrics.replicasRepaired]).toEqual([1, 0]);
  });

  it('finds the wrong replica by majority when all checksums match', async () => {
    for (const wrong of [0, 2]) {
      const { time, fixtures, scrubbers, logPaths, contents } = await replicas(3);
      const whole = contents(1);
      const { platter } = fixtures[wrong]!;
      const path = logPaths(wrong)[0]!;
      const other = testBatch({ records: 1, valueBytes: 150, timestampMs: 77 });
      stampStoredBatch(other, 0, 0, 1);
      expect(storedSizeBytes(platter.readBytes(path), 0)).toBe(other.length);
      platter.damage(path, 0, other);
      await time.settle(scrubbers[0]!.scrubNow());
      expect(scrubbers[0]!.report.rows).toMatchObject([{ found: 0, mismatches: 1, repaired: 1, state: 'whole' }]);
      expect(contents(wrong).equals(whole)).toBe(true);
      await time.settle(scrubbers[0]!.scrubNow());
      expect(scrubbers[0]!.report.rows).toMatchObject([{ found: 0, mismatches: 0, repaired: 0 }]);
    }
  });

  it("does not count learners, which only have a leader's copy", async () => {
    const { time, fixtures, scrubbers, logPaths, contents } = await replicas(4, 10 ** 9, 1);
    const whole = contents(1);
    const other = testBatch({ records: 1, valueBytes: 150, timestampMs: 77 });
    stampStoredBatch(other, 0, 0, 1);
    for (const wrong of [0, 3]) fixtures[wrong]!.platter.damage(logPaths(wrong)[0]!, 0, other);
    await time.settle(scrubbers[0]!.scrubNow());
    expect(scrubbers[0]!.report.rows).toMatchObject([{ mismatches: 1, repaired: 2 }]);
    for (const at of [0, 1, 2, 3]) expect(contents(at).equals(whole), `replica ${at}`).toBe(true);
  });

  it('changes nothing when two replicas differ and there is no majority', async () => {
    const { time, fixtures, scrubbers, logPaths, contents } = await replicas(2);
    const other = testBatch({ records: 1, valueBytes: 150, timestampMs: 77 });
    stampStoredBatch(other, 0, 0, 1);
    fixtures[0]!.platter.damage(logPaths(0)[0]!, 0, other);
    const before = [contents(0), contents(1)];
    await time.settle(scrubbers[0]!.scrubNow());
    expect(scrubbers[0]!.report.rows).toMatchObject([{ mismatches: 1, repaired: 0 }]);
    expect([contents(0), contents(1)]).toEqual(before);
  });

  it.each(['corrupt', 'unreadable'])('requests a new checkpoint when the state file is %s', async (how) => {
    const { time, fixtures, scrubbers, again } = await replicas(1);
    const { platter, stateMachine } = fixtures[0]!;
    for (let id = 0; id < 100; id++) {
      const options = { producerId: id, producerEpoch: 0, baseSequence: 0 };
      fixtures[0]!.apply(batchesCommand([testBatch({ options })]));
    }
    stateMachine.checkpointDurable((await fixtures[0]!.checkpoint()).index);
    await time.settle(scrubbers[0]!.scrubNow());
    expect(again).toEqual([]);
    const file = platter.paths().find((path) => path.endsWith('.state'))!;
    if (how === 'corrupt') platter.flipBit(file, 100, 1);
    else platter.onOperation = ({ kind, path }) => (kind === 'read' && path === file ? { error: 'EIO' } : undefined);
    await time.settle(scrubbers[0]!.scrubNow());
    expect(again).toEqual([1]);
    stateMachine.checkpointDurable((await fixtures[0]!.checkpoint()).index);
    await time.settle(scrubbers[0]!.scrubNow());
    expect(again).toEqual([1]);
  });

  it('keeps its rate, skips a follower that its leader has checked, and speeds up on request', async () => {
    const { time, scrubbers, contents } = await replicas(2, 20_000);
    const seconds = contents(0).length / 20_000;
    const startedMs = time.now;
    scrubbers[0]!.start();
    await time.runUntilTrue(() => scrubbers[1]!.metrics.bytes > 0, 60_000);
    scrubbers[1]!.start();
    await time.runUntilTrue(() => scrubbers[0]!.metrics.passes === 1 && !scrubbers[0]!.report.isRunning, 300_000);
    // The leader and the follower each keep the rate, at the same time.
    expect(time.now - startedMs).toBeGreaterThan(10_000 + seconds * 1_000 * 0.9);
    expect(scrubbers[1]!.metrics.bytes).toBe(contents(0).length);
    await time.runUntilTrue(() => scrubbers[0]!.report.isRunning, 60_000);
    const hurriedMs = time.now;
    await time.settle(scrubbers[0]!.scrubNow());
    expect(time.now - hurriedMs).toBeLessThan(1.2 * seconds * 1_000);
    expect(scrubbers[0]!.metrics.passes).toBe(3);
    for (const scrubber of scrubbers) scrubber.stop();
  });
});

describe('A pass that restarts interrupt', () => {
  /** Broker 1 has four minutes of reading, and runs for one minute at a time. */
  async function restarting(count: number) {
    const all = await replicas(count, 50_000, 0, 200);
    const run = async (): Promise<Scrubber> => {
      const scrubber = new Scrubber(all.options[0]!);
      scrubber.start();
      await all.time.runFor(60_000);
      scrubber.stop();
      await all.time.runFor(10_000);
      return scrubber;
    };
    return { ...all, platter: all.fixtures[0]!.platter, run };
  }

  it('reaches the last segment, and keeps its age until then', async () => {
    const { platter, logPaths, contents, run } = await restarting(2);
    platter.flipBit(logPaths(0).at(-1)!, 100, 3);
    await run();
    expect((await run()).ageMs).toBeGreaterThan(110_000);
    for (let i = 0; i < 5; i++) await run();
    expect(contents(0).equals(contents(1))).toBe(true);
    expect((await run()).ageMs).toBeLessThan(240_000);
  });

  it('finds unrepaired corruption again', async () => {
    const { platter, logPaths, run } = await restarting(1);
    platter.flipBit(logPaths(0)[0]!, 200_000, 3);
    await run();
    expect((await run()).damagedReplicas).toBe(1);
  });

  it('starts over if its file is corrupt', async () => {
    const { platter, logPaths, run } = await restarting(1);
    await run();
    platter.flipBit(SCRUB_POSITION_FILE, 24, 3);
    platter.flipBit(logPaths(0)[0]!, 100, 3);
    expect((await run()).damagedReplicas).toBe(1);
  });

  it('leaves a follower to check what its leader did not reach', async () => {
    const { time, fixtures, options, logPaths, run } = await restarting(2);
    fixtures[1]!.platter.flipBit(logPaths(1).at(-1)!, 100, 3);
    const follower = new Scrubber({ ...options[1]!, intervalMs: 3_600_000 });
    await run();
    follower.start();
    await time.runFor(300_000);
    follower.stop();
    expect(follower.damagedReplicas).toBe(1);
  });
});
