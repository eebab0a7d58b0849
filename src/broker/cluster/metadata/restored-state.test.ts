import { describe, expect, test } from 'vitest';
import { FakeMetadataCluster } from '../../../../test/fakes/fake-metadata-cluster.ts';
import { CAPTURED } from '../../../../test/fakes/metadata-commands.ts';
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import { logIndex, METADATA_GROUP_ID, term } from '../../../std/brands.ts';
import { HIGHEST_FEATURE_LEVEL } from '../../../std/feature-level.ts';
import { ITEMS_PER_STEP } from '../../../std/steps.ts';
import { type Acl, aclKey } from '../../security/acl.ts';
import { type RestoreClusterChange, restoreCluster } from '../changes/restore-cluster.ts';
import type { Outcome } from '../controller/change-outcomes.ts';
import { MetadataState } from './metadata-state.ts';
import { decodeMetadataState, encodeMetadataState } from './metadata-state-codec.ts';
import { PersistentMap } from './persistent-map.ts';
import { NO_SECURITY } from './security-state.ts';

const ORIGIN = {
  address: 's3://backups/prod',
  clusterId: 'old-cluster',
  point: 7,
  pointMs: 1_000,
  timeMs: 3_000,
  seed: { index: logIndex(1_000_000), term: term(100_000) },
};

async function restore(
  cluster: FakeMetadataCluster,
  options: Partial<Pick<RestoreClusterChange, 'origin' | 'metadata' | 'replicationFactor' | 'validateOnly'>> = {},
): Promise<Outcome> {
  const { changes } = cluster.broker(2).controller;
  const executed = await cluster.time.settle(
    changes.execute<'restoreCluster'>(
      {
        kind: 'restoreCluster',
        origin: ORIGIN,
        metadata: Buffer.from(CAPTURED).toString('base64'),
        validateOnly: false,
        ...options,
      },
      5_000,
    ),
  );
  if (executed.kind !== 'done') throw new Error(executed.reason);
  return executed.result;
}

describe('a cluster that is restored', () => {
  test("has the backup's topic ids and configs, and replicas that start from the backup", async () => {
    const cluster = await FakeMetadataCluster.start();
    const { controller } = cluster.broker(2);
    const timeoutMs = 10_000;
    // A consumer triggered this topic's creation before the restore.
    const early = { name: '__consumer_offsets', partitionCount: 3, replicationFactor: 3, assignments: [], configs: [] };
    await cluster.time.settle(controller.createTopics([early], { validateOnly: false, timeoutMs, internal: true }));
    const before = controller.image;
    expect(await restore(cluster, { validateOnly: true })).toMatchObject({ errorCode: ErrorCode.NONE });
    expect(controller.image.topics).toBe(before.topics);

    expect(await restore(cluster)).toMatchObject({ errorCode: ErrorCode.NONE });
    await cluster.time.runFor(1_000);
    const captured = decodeMetadataState(CAPTURED);
    for (const { controller, raft, registry } of cluster.brokers) {
      const { image } = controller;
      for (const [name, { topicId, isInternal, configs, partitions }] of captured.topics) {
        const topic = image.topics.get(name)!;
        expect(topic).toMatchObject({ topicId, isInternal, configs });
        expect(image.topicById(topicId)).toBe(topic);
        expect(topic.partitions.map(({ partition }) => partition)).toEqual(
          partitions.map(({ partition }) => partition),
        );
        for (const { groupId, partition, replicas } of topic.partitions) {
          expect(replicas).toHaveLength(1);
          const here = replicas[0]!.brokerId === controller.brokerId;
          expect(raft.get(groupId)?.initialState).toEqual(here ? ORIGIN.seed : undefined);
          expect(registry.get(name, partition) !== undefined).toBe(here);
        }
      }
      expect(image.topics.size).toBe(captured.topics.size);
      expect(image.brokerConfigs).toEqual(captured.brokerConfigs);
      expect(image.nextProducerId).toBeGreaterThanOrEqual(captured.nextProducerId + 1_000_000_000);
      expect(image.brokers.size).toBe(3);
      expect(image.restored).toMatchObject({ ...ORIGIN, pauseMs: 2_000, isComplete: false });
      expect(encodeMetadataState(decodeMetadataState(encodeMetadataState(image)))).toEqual(encodeMetadataState(image));
    }
    // The replaced topic's replicas are deleted.
    const gone = before.topics.get('__consumer_offsets')!.partitions.flatMap(({ groupId }) => groupId);
    for (const { raft } of cluster.brokers) expect(gone.filter((group) => raft.get(group))).toEqual([]);

    // New partitions begin empty.
    await cluster.time.settle(
      controller.createPartitions([{ name: 'old', count: 3, assignments: null }], { validateOnly: false, timeoutMs }),
    );
    const added = controller.image.topics.get('old')!.partitions[2]!;
    for (const { raft } of cluster.brokers) expect(raft.get(added.groupId)?.initialState).toBeUndefined();
  });

  test.each([0, 1])('with %i ACLs of its own decodes many restored ones after the entry, in turns', async (own) => {
    const aclOf = (name: string): Acl => ({
      resourceType: 2,
      patternType: 3,
      name,
      principal: 'User:a',
      host: '*',
      operation: 3,
      permission: 3,
    });
    const withAcls = (state: MetadataState, names: readonly string[]): MetadataState => {
      const acls = PersistentMap.from(names.map(aclOf).map((acl) => [aclKey(acl), acl]));
      return state.with({ featureLevel: HIGHEST_FEATURE_LEVEL, security: { ...NO_SECURITY, acls } });
    };
    const names = Array.from({ length: 3 * ITEMS_PER_STEP }, (_, at) => `topic-${at}`);
    const metadata = encodeMetadataState(withAcls(MetadataState.initial('old-cluster'), names));
    const { stateMachine } = (await FakeMetadataCluster.start()).broker(1);
    const before = withAcls(stateMachine.image, ['own'].slice(0, own));
    const { state } = restoreCluster.apply(before, {
      kind: 'restoreCluster',
      origin: ORIGIN,
      metadata,
      partitions: [],
    });
    expect(state.security.acls.isLoaded).toBe(false);
    const expected = withAcls(state, [...names, ...['own'].slice(0, own)]);
    expect(Buffer.compare(encodeMetadataState(state), encodeMetadataState(expected))).toBe(0);
    expect(state.security.acls.size).toBe(names.length + own);

    const cluster = await FakeMetadataCluster.start();
    await restore(cluster, { metadata: Buffer.from(metadata).toString('base64') });
    await cluster.time.runFor(1_000);
    expect(cluster.brokers.map(({ controller }) => controller.image.security.acls.isLoaded)).toEqual([
      true,
      true,
      true,
    ]);
  });

  test('ignores a retry of the same restore and rejects a different one', async () => {
    const cluster = await FakeMetadataCluster.start();
    await restore(cluster);
    const { entries } = cluster.network.sharedGroup(METADATA_GROUP_ID);
    const count = entries.length;
    expect(await restore(cluster)).toMatchObject({ errorCode: ErrorCode.NONE });
    expect(entries).toHaveLength(count);
    const other = await restore(cluster, { origin: { ...ORIGIN, point: 8 } });
    expect(other.errorMessage).toBe('This cluster was already restored from point 7 of cluster old-cluster');
  });

  test('must be empty and large enough', async () => {
    const cluster = await FakeMetadataCluster.start();
    const few = await restore(cluster, { replicationFactor: 4 });
    expect(few.errorMessage).toMatch(/has 4 replicas, but only 3 brokers are live.*--replication-factor 3$/);
    const topic = { name: 'a', partitionCount: 1, replicationFactor: 1, assignments: [], configs: [] };
    await cluster.time.settle(
      cluster.broker(1).controller.createTopics([topic], { validateOnly: false, timeoutMs: 5_000 }),
    );
    expect((await restore(cluster)).errorMessage).toMatch(/^This cluster has topics \(a\): delete them/);
  });
});

describe('a topic that is restored', () => {
  const source = { origin: ORIGIN, topicId: topicIdOf(7), name: 'orders', partitions: 2, pauseMs: 2_000 };
  const topicOf = (name: string, id: number) => ({
    name,
    topicId: topicIdOf(id),
    partitionCount: 2,
    replicationFactor: 3,
    assignments: [],
    configs: [{ name: 'retention.ms', value: '7' }],
  });

  async function restoreTopic(cluster: FakeMetadataCluster, name: string, id: number): Promise<Outcome> {
    const change = { kind: 'restoreTopic', topic: topicOf(name, id), source, validateOnly: false } as const;
    const { changes } = cluster.broker(2).controller;
    const executed = await cluster.time.settle(changes.execute<'restoreTopic'>(change, 5_000));
    if (executed.kind !== 'done') throw new Error(executed.reason);
    return executed.result;
  }

  test('starts from the backup next to existing topics, while added partitions start empty', async () => {
    const cluster = await FakeMetadataCluster.start();
    const { controller } = cluster.broker(2);
    expect(await restoreTopic(cluster, 'orders', 1)).toMatchObject({ errorCode: ErrorCode.NONE });
    expect(await restoreTopic(cluster, 'copy', 2)).toMatchObject({ errorCode: ErrorCode.NONE });
    expect((await restoreTopic(cluster, 'copy', 3)).errorCode).toBe(ErrorCode.TOPIC_ALREADY_EXISTS);
    const more = [{ name: 'copy', count: 3, assignments: null }];
    await cluster.time.settle(controller.createPartitions(more, { validateOnly: false, timeoutMs: 5_000 }));
    const { image } = controller;
    const initialStates = image.topics
      .get('copy')!
      .partitions.map(({ groupId }) => cluster.broker(1).raft.get(groupId)!.initialState);
    expect(initialStates).toEqual([ORIGIN.seed, ORIGIN.seed, undefined]);
    expect(image.topics.get('copy')!.configs).toEqual(new Map([['retention.ms', '7']]));
    expect(encodeMetadataState(decodeMetadataState(encodeMetadataState(image)))).toEqual(encodeMetadataState(image));
  });

  test('stays on record after its deletion until its hold on the backup is released', async () => {
    const cluster = await FakeMetadataCluster.start();
    const { controller } = cluster.broker(2);
    for (const [id, name] of ['whole', 'part'].entries()) await restoreTopic(cluster, name, id);
    const finish = (id: number) =>
      cluster.time.settle(
        controller.changes.execute<'topicRestored'>({ kind: 'topicRestored', topicId: topicIdOf(id) }, 5_000),
      );
    await finish(0);
    expect(controller.image.restoredTopics.get(topicIdOf(0))).toEqual({ ...source, isComplete: true });
    const both = ['whole', 'part'].map((name) => ({ name, topicId: '' }));
    await cluster.time.settle(controller.deleteTopics(both, { timeoutMs: 5_000 }));
    expect([...controller.image.restoredTopics.keys()]).toEqual([topicIdOf(1)]);
    await finish(1);
    expect(controller.image.restoredTopics.size).toBe(0);
  });
});

function topicIdOf(number: number): string {
  return Buffer.alloc(16, number + 1).toString('base64url');
}
