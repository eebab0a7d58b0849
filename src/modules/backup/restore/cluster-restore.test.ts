import { expect, test } from 'vitest';
import { FakeMetadataCluster } from '../../../../test/fakes/fake-metadata-cluster.ts';
import { MapObjectStore } from '../../../../test/fakes/map-object-store.ts';
import { CAPTURED } from '../../../../test/fakes/metadata-commands.ts';
import type { ClusterRestoreRequest, FoundCluster } from '../../../admin-api/restore.ts';
import { brokerId } from '../../../std/brands.ts';
import { SILENT_LOG } from '../../../std/log.ts';
import { BackupFolder } from '../../bucket/backup-folder.ts';
import { pointKey } from '../../bucket/backup-keys.ts';
import { encodePoint } from '../../bucket/point.ts';
import { ClusterRestore } from './cluster-restore.ts';
import type { RestoreParts } from './restore-parts.ts';
import type { TakeOver } from './take-over.ts';

async function setUp() {
  const cluster = await FakeMetadataCluster.start();
  const { controller, machine } = cluster.broker(1);
  const store = new MapObjectStore('s3://backups');
  const clusterId = 'old-cluster';
  const addPoint = async (number: number): Promise<void> => {
    const point = { number, clusterId, featureLevel: 1, startedMs: number, metadata: CAPTURED, gaps: [], rows: [] };
    const key = new BackupFolder(store, '', clusterId).keyOf(pointKey(number));
    await store.create(key, [encodePoint({ ...point, objects: new Map() })]);
  };
  await addPoint(1);
  const holds = new Set<string>();
  /** Each runs once, at its step of the next attempt. */
  const during: { check?: () => Promise<unknown>; hold?: () => Promise<unknown> } = {};
  const interrupt = async (step: keyof typeof during): Promise<void> => {
    const action = during[step];
    delete during[step];
    await action?.();
  };
  const parts = {
    openStore: async () => ({ store, prefix: '' }),
    controller,
    time: { stampNowMs: () => 1_000 },
    environment: { clock: machine, timers: cluster.time },
    log: SILENT_LOG,
    access: {
      checkBrokers: () => interrupt('check'),
      async hold(_: unknown, name: string) {
        holds.add(name);
        await interrupt('hold');
        return true;
      },
      release: async (_: unknown, name: string) => holds.delete(name),
    },
  };
  const takeOver = { check: () => Promise.reject(new Error('Another cluster took over')) };
  const restore = new ClusterRestore(parts as unknown as RestoreParts, takeOver as unknown as TakeOver);
  const start = (options: Partial<ClusterRestoreRequest> = {}): Promise<FoundCluster> =>
    restore.restore({ from: 's3://backups', replicationFactor: 3, ...options }, false);
  const run = (options?: Partial<ClusterRestoreRequest>): Promise<FoundCluster> => cluster.time.settle(start(options));
  const setLive = (isLive: boolean): void => cluster.network.setLive(brokerId(3), isLive);
  return { cluster, controller, holds, during, addPoint, start, run, setLive };
}

test.each(['before the restore', 'after its checks'])('a broker that falls silent %s is awaited', async (when) => {
  const { cluster, controller, holds, during, run, setLive } = await setUp();
  const pause = async (): Promise<void> => {
    setLive(false);
    cluster.time.after(3_000, () => setLive(true));
  };
  if (when === 'before the restore') await pause();
  else during.hold = pause;
  expect(await run()).toMatchObject({ point: 1 });
  expect([controller.image.topics.get('old')!.partitions[0]!.replicas.length, holds.size]).toEqual([3, 1]);
});

test('a broker that stays offline is named, and the hold stays for other attempts', async () => {
  const { holds, during, run, setLive } = await setUp();
  during.hold = async () => setLive(false);
  await expect(run()).rejects.toThrow('start the offline brokers (3) and retry');
  expect(holds.size).toBe(1);
});

test('a retry that chose a newer point recognizes the success of the first attempt', async () => {
  const { holds, during, addPoint, start, run } = await setUp();
  await addPoint(2);
  during.check = () => start({ point: 1 });
  expect(await run()).toMatchObject({ isRepeat: true, point: 1 });
  expect([...holds]).toEqual(['restore-fake-1']);
});

test('a retry does not hold the point again after the first attempt has finished', async () => {
  const { holds, during, start, run } = await setUp();
  during.check = () => start().then(() => holds.clear());
  expect(await run()).toMatchObject({ isRepeat: true, point: 1 });
  expect(holds.size).toBe(0);
});

test('a rejected take-over releases the hold of an abandoned attempt, but not that of a running restore', async () => {
  const { holds, run } = await setUp();
  holds.add('restore-fake-1');
  await expect(run({ takesOver: true })).rejects.toThrow('took over');
  expect(holds.size).toBe(0);
  await run();
  await expect(run({ from: 's3://backups?region=other', takesOver: true })).rejects.toThrow('took over');
  expect(holds.size).toBe(1);
});

test('the hold is released if the cluster got a topic meanwhile', async () => {
  const { controller, holds, during, run } = await setUp();
  const topic = { name: 'a', partitionCount: 1, replicationFactor: 1, assignments: [], configs: [] };
  during.hold = () => controller.createTopics([topic], { validateOnly: false, timeoutMs: 5_000 });
  await expect(run()).rejects.toThrow('This cluster has topics (a)');
  expect(holds.size).toBe(0);
});
