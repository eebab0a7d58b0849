import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { brokerId } from '../../../std/brands.ts';
import { HIGHEST_FEATURE_LEVEL } from '../../../std/feature-level.ts';
import { applyMetadataCommand } from '../metadata/apply-metadata-command.ts';
import type { MetadataCommand } from '../metadata/metadata-command.ts';
import { MetadataState } from '../metadata/metadata-state.ts';
import { firstReplicasOf } from './first-replicas.ts';

const BROKERS = [1, 2, 3, 4, 5].map(brokerId);
const topicId = Buffer.alloc(16, 1).toString('base64url');

const someBrokers = fc.shuffledSubarray(BROKERS, { minLength: 1 });
const lostDisk = fc.record({ kind: fc.constant('lostDisk'), broker: fc.constantFrom(...BROKERS) });
const move = fc.record({ kind: fc.constant('move'), brokerIds: someBrokers });
const replace = fc.record({ kind: fc.constant('replace'), position: fc.nat() });
const anyChange = fc.oneof(lostDisk, move, replace, fc.record({ kind: fc.constant('finish') }));
type Change = typeof anyChange extends fc.Arbitrary<infer Value> ? Value : never;

/** Returns the replicas that a partition was created with, and those that are found after the changes. */
function afterChanges(brokerIds: typeof BROKERS, changes: readonly Change[]) {
  let state = MetadataState.initial('cluster').with({ featureLevel: HIGHEST_FEATURE_LEVEL });
  let stores = 0;
  const apply = (command: MetadataCommand) => {
    state = applyMetadataCommand(state, command).state;
  };
  const register = (id: (typeof BROKERS)[number]) => {
    const address = { host: 'localhost', port: 1, raftHost: 'localhost', raftPort: 2, rack: null };
    apply({
      kind: 'registerBroker',
      broker: { ...address, brokerId: id, storeId: `${++stores}` },
      metadataReplicaId: 0,
    });
  };
  const placement = () => state.topicById(topicId)!.partitions[0]!;
  for (const id of BROKERS) register(id);
  apply({
    kind: 'createTopics',
    topics: [{ name: 'orders', topicId, isInternal: false, configs: [], partitions: [brokerIds] }],
  });
  const created = placement().replicas;
  for (const change of changes) {
    const { version, replicas } = placement();
    const at = { topicId, partition: 0, version };
    if (change.kind === 'lostDisk') register(change.broker);
    else if (change.kind === 'move')
      apply({ kind: 'setReplicas', partitions: [{ ...at, brokerIds: change.brokerIds }] });
    else if (change.kind === 'finish') apply({ kind: 'replicasFinal', partitions: [at] });
    else apply({ kind: 'replaceReplica', ...at, replicaId: replicas[change.position % replicas.length]!.replicaId });
  }
  return { created, found: firstReplicasOf(state, placement()) };
}

test('never takes other replicas for the first ones', async () => {
  await fc.assert(
    fc.property(someBrokers, fc.array(anyChange, { maxLength: 5 }), (brokerIds, changes) => {
      const { created, found } = afterChanges(brokerIds, changes);
      expect(found ?? created).toEqual(created);
    }),
    { numRuns: 5_000 },
  );
});

test('finds them after any number of lost disks, or after a reassignment', async () => {
  const changes = fc.oneof(fc.array(lostDisk), fc.tuple(move));
  await fc.assert(
    fc.property(someBrokers, changes, (brokerIds, changes) => {
      const { created, found } = afterChanges(brokerIds, changes);
      expect(found).toEqual(created);
    }),
    { numRuns: 1_000 },
  );
});

test('does not name them during a reassignment that involves a lost disk, which may have been recovered', () => {
  const [first, second, third] = BROKERS;
  const changes: Change[] = [
    { kind: 'move', brokerIds: [second!, third!] },
    { kind: 'lostDisk', broker: first! },
  ];
  expect(afterChanges([first!], changes).found).toBeUndefined();
});
