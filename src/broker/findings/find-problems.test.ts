import { describe, expect, test } from 'vitest';
import { FakeBroker } from '../../../test/fakes/fake-broker.ts';
import type { RaftGroup, RaftGroups } from '../../raft/raft-group.ts';
import { brokerId, replicaId } from '../../std/brands.ts';
import { Histogram } from '../../std/histogram.ts';
import type { ScrubFacts } from '../metrics/metric-sources.ts';
import { findProblems, type ProblemSources } from './find-problems.ts';

const GB = 2 ** 30;
const DAY_MS = 86_400_000;

/** Broker 1's view of three brokers that all have the topic orders, which it leads. */
function healthy() {
  const broker = new FakeBroker();
  for (const id of [1, 2, 3]) {
    broker.brokers.set(id, { brokerId: brokerId(id), host: `host-${id}`, port: 9092, rack: null } as never);
  }
  broker.addTopic('orders', [1, 1]);
  const voters = [1, 2, 3].map((id) => ({ replicaId: replicaId(id), brokerId: brokerId(id), storeId: `${id}` }));
  const membership = { voters, votersOutgoing: [], learners: [] };
  const logs = [...broker.partitions.values()];
  const inSync = [1, 2, 3].map(brokerId);
  for (const log of logs) {
    Object.assign(log.group, { membership, inSyncBrokers: inSync });
    log.inSyncMin = 2;
  }
  const levels = new Map([1, 2, 3].map((id) => [id, 8]));
  const starts = new Map<number, number>();
  const sources = {
    cluster: broker.services.cluster,
    raft: {
      get: () => ({ membership }) as unknown as RaftGroup,
      leaderOf: (id: number) => broker.leaders.get(id),
      isBrokerLive: (id: number) => broker.live.has(id),
      featureLevelOf: (id: number) => levels.get(id),
      startsOf: (id: number) => starts.get(id) ?? 0,
    } as unknown as RaftGroups,
    disk: () => ({ freeBytes: 50 * GB, totalBytes: 100 * GB, refusesProduce: false }),
    process: () => ({ eventLoopDelayMs: new Histogram(), descriptorsMax: 100, openDescriptors: () => 10 }) as never,
    time: { disagreementMs: () => 0, ownOffsetMs: () => 3 },
    scrub: (): ScrubFacts | undefined => undefined,
    cleaner: () => undefined,
    quarantinedReplicas: () => 0,
    isDiskStalled: () => false,
    degradedBy: () => undefined,
    lastMinute: () => ({ counts: {}, produceErrors: {} }),
    plaintextLinks: () => 0,
    listeners: {
      certificates: [],
      admission: { handshakesDone: 0, handshakesFailed: 0, waitingCount: 0 },
      openCount: 0,
      wallMs: () => 0,
    },
  } satisfies ProblemSources;
  return { broker, logs, inSync, levels, starts, sources };
}

const codes = (sources: ProblemSources): string[] => findProblems(sources).map(({ code }) => code);

describe('findProblems()', () => {
  test.each([
    [{ slowFlushes: 3, stalls: 1, linksBroken: 2, commits: 10_000, slowCommits: 100 }, []],
    [{ commits: 200, slowCommits: 100 }, ['slow-replication']],
    [{ commits: 200, slowCommits: 100, slowFlushes: 50 }, ['slow-flushes']],
    [{ stalls: 9, linksBroken: 9 }, ['stalls', 'links-break']],
    [
      { damageFound: 1, logLinesDropped: 1, connectionsRefused: 1 },
      ['log-blocked', 'connections-refused', 'damage-found'],
    ],
  ])('reports the findings for a minute with %j', (counts, expected) => {
    expect(codes({ ...healthy().sources, lastMinute: () => ({ counts, produceErrors: {} }) })).toEqual(expected);
  });

  test.each([
    [{ slowFlushes: 25 }, undefined, /^25 flushes took more than 128 ms/],
    [{ slowFlushes: 25, slowDiskMs: 600 }, undefined, /^25 flushes/],
    [{ slowFlushes: 2, slowDiskMs: 30_000 }, undefined, /^Writes spent 50%/],
    [{ slowDiskMs: 600 }, 'disk', /as long as those of other brokers/],
  ] as const)('gives the measure by which a disk is slow, with %j and degraded by %s', (counts, degradedBy, cause) => {
    const lastMinute = () => ({ counts, produceErrors: {} });
    const findings = findProblems({ ...healthy().sources, lastMinute, degradedBy: () => degradedBy });
    expect(findings).toMatchObject([{ code: 'slow-flushes', cause: expect.stringMatching(cause) }]);
  });

  test('finds nothing in a healthy cluster', () => {
    expect(findProblems(healthy().sources)).toEqual([]);
  });

  test('names the offline broker, and the partitions that the next failure would stop', () => {
    const { broker, inSync, sources } = healthy();
    broker.live.delete(3);
    inSync.pop();
    const [first, second] = findProblems(sources);
    expect([first!.code, second!.code]).toEqual(['broker-away', 'next-failure-stops-writes']);
    expect(first!.problem).toBe('Broker 3 (host-3:9092) is offline');
    expect(second!.problem).toContain('orders-0, orders-1');
    expect(second!.cause).toBe('Their replicas on broker 3 are offline or lagging');
    inSync.pop();
    expect(codes(sources)[0]).toBe('too-few-replicas');
  });

  test.each([
    ['a move to it', 4, [1, 2, 4], true],
    ['a move to another broker', 4, [1, 3, 4], false],
    ['a move at an old feature level', 4, undefined, true],
    ['the copy to its new disk', 3, undefined, true],
    ["the copy to another broker's new disk", 2, undefined, false],
  ])('knows whether an offline broker holds up %s', (_, leaving, movedFrom, waits) => {
    const { broker, sources } = healthy();
    Object.assign(broker.topics.get('orders')!.partitions[0]!, { movedFrom, removing: [{ brokerId: leaving }] });
    broker.live.delete(3);
    expect(codes(sources).includes('move-waits')).toBe(waits);
  });

  test('advises a lower min.insync.replicas only if a majority is in sync', () => {
    const { broker, logs, inSync, sources } = healthy();
    for (const log of logs) log.inSyncMin = 3;
    broker.live.delete(inSync.pop()!);
    expect(findProblems(sources)[0]!.remedy).toContain('lower min.insync.replicas');
    inSync.pop();
    expect(findProblems(sources)[0]!.remedy).toBe('Start these brokers, or wait for those that are catching up');
  });

  test('says which brokers have to start where there is no leader', () => {
    const { broker, sources } = healthy();
    broker.live.delete(2);
    broker.live.delete(3);
    broker.leaders.clear();
    const problem = findProblems(sources).find(({ code }) => code === 'no-leader');
    expect(problem).toMatchObject({
      severity: 'critical',
      remedy:
        'Start brokers 2, 3, which are offline or unreachable. If their data is lost for good: flotilla recover --lost 2,3',
      command: 'flotilla recover --lost 2,3',
      partitions: ['orders-0', 'orders-1'],
    });
    expect(problem!.problem).toBe('2 partitions without a leader: orders-0, orders-1');
  });

  test('names brokers that keep restarting, and those with an older version', () => {
    const { levels, starts, sources } = healthy();
    starts.set(2, 2).set(3, 4);
    levels.set(1, 7).set(2, 7);
    const [restarts, older] = findProblems(sources);
    expect(restarts).toMatchObject({ code: 'restarts', broker: 3, problem: 'Broker 3 (host-3:9092) keeps restarting' });
    expect(older).toMatchObject({
      code: 'versions-differ',
      problem: 'Brokers 1, 2 run an older version than the others',
    });
    levels.delete(1);
    levels.delete(2);
    expect(codes(sources)).toEqual(['restarts']);
  });

  test.each<[string, Partial<ProblemSources>]>([
    ['disk-full', { disk: () => ({ freeBytes: 1, totalBytes: 100 * GB, refusesProduce: true }) }],
    ['disk-nearly-full', { disk: () => ({ freeBytes: 9 * GB, totalBytes: 100 * GB, refusesProduce: false }) }],
    ['wal-disk-full', { walDisk: () => ({ freeBytes: 1, totalBytes: GB, refusesProduce: true }) as never }],
    ['wal-disk-small', { walDisk: () => ({ freeBytes: 1, totalBytes: GB, isTooSmall: true }) as never }],
    ['volatile-storage', { process: () => ({ volatileDirectories: ['It is on tmpfs'] }) as never }],
    ['damaged-files', { scrub: () => ({ damagedReplicas: 1 }) as ScrubFacts }],
    ['barred-replicas', { quarantinedReplicas: () => 2 }],
    ['clock-off', { time: { disagreementMs: () => 0, ownOffsetMs: () => -20_000 } }],
    ['clocks-disagree', { time: { disagreementMs: () => 90_000, ownOffsetMs: () => undefined } }],
    ['descriptors', { process: () => ({ descriptorsMax: 100, openDescriptors: () => 90 }) as never }],
    ['compaction-lacks-space', { cleaner: () => ({ waitingForRoom: [{ name: 'a-0', missingBytes: 1 }] }) as never }],
    ['compaction-behind', { cleaner: () => ({ behindMs: 5_000_000 }) as never }],
  ])('finds %s', (code, change) => {
    const problems = findProblems({ ...healthy().sources, ...change });
    expect(problems.map((problem) => problem.code)).toEqual([code]);
    for (const text of Object.values(problems[0]!)) expect(`${text}`).not.toMatch(/undefined|NaN|^$/);
  });

  test('reports a full file system once if it has both directories', () => {
    const full = { freeBytes: 1, totalBytes: GB, refusesProduce: true, isTooSmall: false, isDataStalled: false };
    const sources = { ...healthy().sources, disk: () => full };
    expect(codes({ ...sources, walDisk: () => full })).toEqual(['disk-full']);
    expect(codes({ ...sources, walDisk: () => ({ ...full, totalBytes: 2 * GB }) })).toHaveLength(2);
  });

  test('warns on the controller of topics with one replica, where three brokers could hold them', () => {
    const { broker, sources } = healthy();
    for (const name of ['tasks', '__internal']) {
      const [placement] = broker.addTopic(name, [2]).partitions;
      Object.assign(placement!, { replicas: placement!.replicas.slice(1, 2) });
    }
    expect(codes(sources)).toEqual([]);
    Object.assign(sources.cluster, { controllerId: brokerId(1) });
    expect(findProblems(sources)).toMatchObject([
      {
        code: 'single-replica',
        cause: expect.stringMatching(/^It was/),
        problem: '1 topic with only one replica: tasks',
        remedy: expect.stringContaining('flotilla partitions move tasks 0 --to 2,1,3'),
      },
    ]);
    broker.brokers.delete(3);
    expect(codes(sources)).not.toContain('single-replica');
  });

  test('warns of expiring and expired certificates', () => {
    const { sources } = healthy();
    const certificate = (expiresMs: number) => ({ expiresMs, revocationListExpiresMs: undefined, isRefused: false });
    const listeners = (expiresMs: number) => ({
      ...sources.listeners,
      certificates: [{ listener: 'SSL', certificate: certificate(expiresMs) }],
    });
    expect(codes({ ...sources, listeners: listeners(30 * DAY_MS) })).toEqual([]);
    const [soon] = findProblems({ ...sources, listeners: listeners(3 * DAY_MS) });
    expect(soon).toMatchObject({
      severity: 'warning',
      problem: 'The certificate of listener SSL of broker 1 expires in 3 days',
    });
    expect(findProblems({ ...sources, listeners: listeners(-DAY_MS) })[0]).toMatchObject({ severity: 'critical' });
  });
});
