import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { arbitraryCommand } from '../../../../test/fakes/metadata-commands.ts';
import { brokerId, groupId, logIndex, replicaId, term } from '../../../std/brands.ts';
import { HIGHEST_FEATURE_LEVEL } from '../../../std/feature-level.ts';
import { decodeMetadataCommand, encodeMetadataCommand, type MetadataCommand } from './metadata-command.ts';

const TOPIC_ID = Buffer.from('00112233445566778899aabbccddeeff', 'hex').toString('base64url');
const PARTITION = { topicId: TOPIC_ID, partition: 3, version: 200 };
const PARTITIONS = [[2, 1].map(brokerId), [300].map(brokerId)];
const ORIGIN = {
  address: 's3://b',
  clusterId: 'c',
  point: 300,
  pointMs: 1_700_000_000_000,
  timeMs: 1_700_000_000_001,
  seed: { index: logIndex(1_000_001), term: term(100_002) },
};

const CREDENTIAL = {
  user: 'ålice',
  mechanism: 1,
  iterations: 4096,
  salt: '0a',
  storedKey: '0b',
  serverKey: '0c',
  id: '0d',
};

/** The released encoding of every kind. These bytes must never change. */
const STORED: {
  readonly [Kind in MetadataCommand['kind']]: readonly [Extract<MetadataCommand, { kind: Kind }>, string];
} = {
  editSchemas: [
    {
      kind: 'editSchemas',
      revision: 2,
      edits: [
        {
          op: 'schema',
          schema: {
            id: 7,
            type: 'AVRO',
            guid: 'g',
            exact: 'e',
            loose: 'l',
            metadata: '{}',
            ruleSet: '',
            references: [{ name: 'n', subject: 'r', version: 1 }],
            text: Uint8Array.of(1, 2),
          },
        },
        { op: 'retire', id: 6, exact: 'x' },
        { op: 'version', version: { subject: 's', version: 3, id: 7, isDeleted: true } },
        { op: 'removeVersion', subject: 's', version: 2 },
        { op: 'settings', subject: '', settings: { compatibility: 'FULL', normalize: false, mode: 'IMPORT' } },
        { op: 'nextId', nextId: 9 },
      ],
    },
    '01460000000000000002060000000007054156524f02670265026c037b7d0101026e027200000001000000020102010000000602780202730000000300000007010302730000000204010546554c4c0666616c736507494d504f5254050000000000000009',
  ],
  registerBroker: [
    {
      kind: 'registerBroker',
      broker: {
        brokerId: brokerId(300),
        storeId: 'a1',
        host: 'kafka.example',
        port: 9092,
        raftHost: 'raft.example',
        raftPort: 19092,
        rack: 'ä',
      },
      metadataReplicaId: replicaId(1001),
    },
    '0101ac020361310e6b61666b612e6578616d706c65000023840d726166742e6578616d706c6500004a940103c3a400000000000003e9',
  ],
  createTopics: [
    {
      kind: 'createTopics',
      topics: [
        {
          name: 'orders',
          topicId: TOPIC_ID,
          isInternal: true,
          partitions: PARTITIONS,
          configs: [['retention.ms', '-1']],
        },
      ],
    },
    '010201076f726465727300112233445566778899aabbccddeeff010202020101ac02010d726574656e74696f6e2e6d73032d31',
  ],
  deleteTopics: [{ kind: 'deleteTopics', topicIds: [TOPIC_ID] }, '01030100112233445566778899aabbccddeeff'],
  createPartitions: [
    { kind: 'createPartitions', topics: [{ topicId: TOPIC_ID, firstPartition: 130, partitions: PARTITIONS }] },
    '01040100112233445566778899aabbccddeeff82010202020101ac02',
  ],
  alterConfigs: [
    {
      kind: 'alterConfigs',
      resources: [
        { resource: 'topic', name: TOPIC_ID, configs: [['segment.ms', '1']] },
        { resource: 'broker', name: '', configs: [] },
      ],
    },
    '0105020017414245694d3052565a6e65496d6171377a4e33755f77010b7365676d656e742e6d730231010100',
  ],
  allocateProducerIds: [{ kind: 'allocateProducerIds', count: 1000 }, '0106e807'],
  replicasRemoved: [
    { kind: 'replicasRemoved', replicaIds: [1000, 2 ** 33].map(replicaId) },
    '01070200000000000003e80000000200000000',
  ],
  setReplicas: [
    { kind: 'setReplicas', partitions: [{ ...PARTITION, brokerIds: [1, 300].map(brokerId) }] },
    '01080100112233445566778899aabbccddeeff03c8010201ac02',
  ],
  replicasFinal: [{ kind: 'replicasFinal', partitions: [PARTITION] }, '01090100112233445566778899aabbccddeeff03c801'],
  replaceReplica: [
    { kind: 'replaceReplica', ...PARTITION, replicaId: replicaId(1002) },
    '010c00112233445566778899aabbccddeeff03c80100000000000003ea',
  ],
  buryReplicas: [
    {
      kind: 'buryReplicas',
      replicas: [{ replicaId: replicaId(1003), groupId: groupId(7), brokerId: brokerId(2), storeId: 'b2' }],
    },
    '010d0100000000000003eb020362320000000000000007',
  ],
  clusterTime: [{ kind: 'clusterTime', timeMs: 1_700_000_000_000 }, '010a0000018bcfe56800'],
  featureLevel: [{ kind: 'featureLevel', level: 2 }, '020b02'],
  restoreCluster: [
    {
      kind: 'restoreCluster',
      origin: ORIGIN,
      metadata: Buffer.from('state'),
      partitions: PARTITIONS,
    },
    '010e0773333a2f2f620263000000000000012c0000018bcfe568000000018bcfe5680100000000000f424100000000000186a20000000573746174650202020101ac02',
  ],
  restoreComplete: [{ kind: 'restoreComplete' }, '010f'],
  restoreTopic: [
    {
      kind: 'restoreTopic',
      topic: { name: 'copy', topicId: TOPIC_ID, isInternal: false, partitions: PARTITIONS, configs: [] },
      source: { origin: ORIGIN, topicId: TOPIC_ID, name: 'orders', partitions: 2, pauseMs: 300 },
    },
    '01100105636f707900112233445566778899aabbccddeeff000202020101ac02000773333a2f2f620263000000000000012c0000018bcfe568000000018bcfe5680100000000000f424100000000000186a200112233445566778899aabbccddeeff076f726465727302000000000000012c',
  ],
  alterAcls: [
    {
      kind: 'alterAcls',
      added: [
        {
          resourceType: 2,
          patternType: 4,
          name: 'orders-',
          principal: 'User:alice',
          host: '*',
          operation: 3,
          permission: 3,
        },
      ],
      removed: [
        {
          resourceType: 4,
          patternType: 3,
          name: 'kafka-cluster',
          principal: 'User:*',
          host: 'fd00::/8',
          operation: 2,
          permission: 2,
        },
      ],
    },
    '0119010204086f72646572732d0b557365723a616c696365022a03030104030e6b61666b612d636c757374657207557365723a2a09666430303a3a2f380202',
  ],
  alterQuotas: [
    {
      kind: 'alterQuotas',
      quotas: [
        {
          entity: [
            ['client-id', null],
            ['user', 'alice'],
          ],
          limits: [
            ['producer_byte_rate', 1_048_576],
            ['request_percentage', 12.5],
          ],
        },
      ],
    },
    '011a01020a636c69656e742d69640005757365720106616c696365021370726f64756365725f627974655f72617465083130343835373613726571756573745f70657263656e746167650531322e35',
  ],
  alterScramCredentials: [
    { kind: 'alterScramCredentials', deletions: [{ user: 'bob', mechanism: 2 }], upsertions: [CREDENTIAL] },
    '01140104626f62020107c3a56c6963650100001000033061033062033063033064',
  ],
  foundSecurity: [
    { kind: 'foundSecurity', secret: '0f', credentials: [CREDENTIAL] },
    '01150330660107c3a56c6963650100001000033061033062033063033064',
  ],
  topicRestored: [{ kind: 'topicRestored', topicId: TOPIC_ID }, '011100112233445566778899aabbccddeeff'],
  ownerFound: [
    { kind: 'ownerFound', owner: { number: 1, clusterId: 'c', sinceMs: 1_700_000_000_000 } },
    '011e0102630000018bcfe56800',
  ],
  drainHost: [{ kind: 'drainHost', host: 'a', isDrained: true }, '013c026101'],
  drainBroker: [{ kind: 'drainBroker', brokerId: brokerId(300), isDrained: true }, '0128ac0201'],
  confirmRetention: [
    { kind: 'confirmRetention', topicIds: ['AAECAwQFBgcICQoLDA0ODw'] },
    '013301000102030405060708090a0b0c0d0e0f',
  ],
  retireStores: [{ kind: 'retireStores', storeIds: ['a1'], skipsIds: true }, '01320103613101'],
  backupTakenOver: [
    {
      kind: 'backupTakenOver',
      backup: {
        address: 's3://b',
        clusterId: 'c',
        owner: { number: 300, clusterId: 'd', sinceMs: 1_700_000_000_000 },
        isRemoved: false,
      },
    },
    '011f0773333a2f2f620263ac0202640000018bcfe5680000',
  ],
};

describe('metadata commands', () => {
  test.each(Object.values(STORED))('of kind $kind keep their released encoding', (command, bytes) => {
    expect(Buffer.concat(encodeMetadataCommand(command, 1)).toString('hex')).toBe(bytes);
    expect(decodeMetadataCommand(Buffer.from(bytes, 'hex'))).toEqual(command);
  });

  test('survive a round trip', async () => {
    await fc.assert(
      fc.property(arbitraryCommand, (command) => {
        expect(decodeMetadataCommand(Buffer.concat(encodeMetadataCommand(command)))).toEqual(command);
      }),
    );
  });

  test('of an unknown version or kind, cut short or with bytes left over, are never applied', () => {
    const bytes = Buffer.concat(encodeMetadataCommand({ kind: 'allocateProducerIds', count: 1000 }));
    const changed = (position: number, value: number): Buffer => {
      const copy = Buffer.from(bytes);
      copy[position] = value;
      return copy;
    };
    expect(() => decodeMetadataCommand(changed(0, HIGHEST_FEATURE_LEVEL + 1))).toThrow(
      `at feature level ${HIGHEST_FEATURE_LEVEL + 1}`,
    );
    expect(() => decodeMetadataCommand(changed(1, 99))).toThrow('kind 99');
    expect(() => decodeMetadataCommand(Buffer.concat([bytes, Buffer.from([0])]))).toThrow('1 trailing bytes');
    for (let length = 0; length < bytes.length; length++) {
      expect(() => decodeMetadataCommand(bytes.subarray(0, length))).toThrow();
    }
  });
});
