/**
 * One request and one response of each service between brokers, as released brokers send them. Never change these
 * bytes: during an upgrade, the other end still uses them. released.json has the JSON keys that no example shows.
 */

import { expect, onTestFinished, test } from 'vitest';
import { MEASURE_NETWORK } from '../../src/broker/bandwidth/network-comparison.ts';
import type { Codec, PeerService } from '../../src/broker/calls/peer-service.ts';
import { CHANGE, READ_INDEX } from '../../src/broker/cluster/controller/change-client.ts';
import { AWAIT_APPLIED } from '../../src/broker/cluster/controller/cluster-controller.ts';
import { REACH } from '../../src/broker/cluster/controller/controller-handover.ts';
import { QUORUM } from '../../src/broker/cluster/controller/quorum-reporter.ts';
import { MEMBERSHIP } from '../../src/broker/cluster/membership/broker-registrar.ts';
import { DESCRIBE, RELAY } from '../../src/broker/cluster/membership/broker-routes.ts';
import { DEPART, RESIGN } from '../../src/broker/cluster/membership/departures.ts';
import { PREFER } from '../../src/broker/cluster/placement/preferred-leaders.ts';
import { CLIENT_STARTS } from '../../src/broker/gateway/client-starts.ts';
import { COMPACTED } from '../../src/broker/partition/compaction/log-cleaner.ts';
import { CROWDED } from '../../src/broker/partition/producers/producer-budget.ts';
import * as scrub from '../../src/broker/partition/scrub/scrub-peers.ts';
import { ADOPT, APPOINT, SURVEY } from '../../src/broker/recovery/replica-survey.ts';
import { BACKUP_SERVICES } from '../../src/modules/backup/cluster-backup.ts';
import { FINDS } from '../../src/modules/backup/remote-storage.ts';
import { SEES_POINT } from '../../src/modules/backup/restore/backup-access.ts';
import { SKIP } from '../../src/modules/backup/restore/restore-damage.ts';
import { LEFT } from '../../src/modules/backup/restore/restore-progress.ts';
import { RESTORE_OFFSETS } from '../../src/modules/backup/restore/restored-offsets.ts';
import { NEXT_RECORDS } from '../../src/modules/groups/progress/next-records.ts';
import { SHARE_OFFSETS, START_SHARE } from '../../src/modules/groups/share/share-calls.ts';
import { SEES_KEY } from '../../src/modules/lake/topic-exports.ts';
import * as lake from '../../src/modules/lake/topic-source.ts';
import { WRITE_DEAD_LETTERS } from '../../src/modules/queues/dead-letters/dead-letter-topic.ts';
import { BEFORE_GROWTH } from '../../src/modules/queues/job-ids/growth-guard.ts';
import { NUDGE, REQUEST_PERMITS } from '../../src/modules/queues/limits/permit-calls.ts';
import { LOST_LETTERS, NEEDED_LETTERS } from '../../src/modules/queues/retention/letter-calls.ts';
import { VETO } from '../../src/modules/transactions/commit-vetoes.ts';
import { ABORT } from '../../src/modules/transactions/forced-aborts.ts';
import * as orphans from '../../src/modules/transactions/orphaned-transactions.ts';
import { END, HOLD, JOIN, RELEASE } from '../../src/modules/transactions/transaction-messages.ts';
import * as brands from '../../src/std/brands.ts';
import { JsonKeys } from './json-keys.ts';

/** A value, and its JSON text or its bytes in hex. */
type Golden<Value> = readonly [value: NoInfer<Value>, wire: string];

const hex = (text: string): Buffer => Buffer.from(text.replaceAll(' ', ''), 'hex');

function expectGolden<Value>(codec: Codec<Value>, [value, wire]: Golden<Value>): void {
  const bytes = /^[[{]/.test(wire) ? Buffer.from(`{"version":1,"message":${wire}}`) : hex(wire);
  expect(codec.decode(bytes)).toEqual(value);
  expect(codec.encode(value)).toEqual(bytes);
}

const covered: string[] = [];

function golden<Request, Response>(
  service: PeerService<Request, Response>,
  request: Golden<Request>,
  response: Golden<Response>,
): void {
  covered.push(service.name);
  test(`${service.name} keeps its bytes`, () => {
    expectGolden(service.request, request);
    expectGolden(service.response, response);
  });
}

const [brokerId, replicaId, term] = [brands.brokerId(2), brands.replicaId(3), brands.term(4)];
const [group, GROUP] = [brands.groupId(7), '0000000000000007'];
const [topicId, TOPIC] = ['AAECAwQFBgcICQoLDA0ODw', '000102030405060708090a0b0c0d0e0f'];
const [range, RANGE] = [{ from: 5, to: 9 }, '0000000000000005 0000000000000009'];
const [offsets, OFFSETS] = [[{ partition: 2, offset: 5 }], '00000001 00000002 0000000000000005'];
const [producer, PRODUCER] = [{ producerId: 8, producerEpoch: 1 }, '0000000000000008 0001'];
const membership = { voters: [{ replicaId, brokerId, storeId: 's' }], votersOutgoing: [], learners: [] };
const MEMBERS = '{"voters":[{"replicaId":3,"brokerId":2,"storeId":"s"}],"votersOutgoing":[],"learners":[]}';
const batches = hex('abcd');
const EMPTY = [{}, '{}'] as const;

golden(
  CLIENT_STARTS,
  [{ checksum: 7, started: 'kafkajs' }, '{"checksum":7,"started":"kafkajs"}'],
  [{ kafkajs: 5, lookalike: 9 }, '{"kafkajs":5,"lookalike":9}'],
);
golden(MEASURE_NETWORK, EMPTY, [
  {
    report: {
      broker: brokerId,
      links: [{ to: brokerId, wasFull: true, bytesPerSecond: 5 }],
      clientBytesInPerSecond: 6,
      clientBytesOutPerSecond: 7,
    },
  },
  '{"report":{"broker":2,"links":[{"to":2,"wasFull":true,"bytesPerSecond":5}],"clientBytesInPerSecond":6,"clientBytesOutPerSecond":7}}',
]);

golden(
  CHANGE,
  [
    { change: { kind: 'allocateProducerIds', count: 5 }, isRepeat: false, timeoutMs: 100 },
    '{"change":{"kind":"allocateProducerIds","count":5},"isRepeat":false,"timeoutMs":100}',
  ],
  [
    { kind: 'done', index: 9, result: { first: 1, count: 5 } },
    '{"kind":"done","index":9,"result":{"first":1,"count":5}}',
  ],
);
golden(READ_INDEX, EMPTY, [{ index: 9 }, '{"index":9}']);
golden(
  AWAIT_APPLIED,
  [{ index: 9, topicIds: ['t'], timeoutMs: 100 }, '{"index":9,"topicIds":["t"],"timeoutMs":100}'],
  [{ isMet: true }, '{"isMet":true}'],
);
golden(MEMBERSHIP, EMPTY, [
  { membership, brokers: [2], hosts: [] },
  `{"membership":${MEMBERS},"brokers":[2],"hosts":[]}`,
]);
golden(REACH, [{ brokers: [brokerId] }, '{"brokers":[2]}'], [{ brokers: [] }, '{"brokers":[]}']);
golden(QUORUM, EMPTY, [
  { report: { leader: brokerId, term, commitIndex: 9, voters: [], observers: [] } },
  '{"report":{"leader":2,"term":4,"commitIndex":9,"voters":[],"observers":[]}}',
]);
golden(
  PREFER,
  [{ groupIds: [group], timeoutMs: 100 }, '{"groupIds":[7],"timeoutMs":100}'],
  [{ errorCodes: [0] }, '{"errorCodes":[0]}'],
);
golden(DEPART, [{ brokerId }, '{"brokerId":2}'], EMPTY);
const SOURCE = [{ groupId: 'g', topicId: 't', partition: 1 }, '"groupId":"g","topicId":"t","partition":1'] as const;
golden(
  NEEDED_LETTERS,
  [
    { ...SOURCE[0], letters: [{ offset: 7, round: 2, checksum: 5, timestamp: 9 }] },
    `{${SOURCE[1]},"letters":[{"offset":7,"round":2,"checksum":5,"timestamp":9}]}`,
  ],
  [{ needed: [0] }, '{"needed":[0]}'],
);
golden(
  BEFORE_GROWTH,
  [{ topicId: 'id', partitions: [0], suspendsIds: true }, '{"topicId":"id","partitions":[0],"suspendsIds":true}'],
  [{ obstacle: 'Ids', isUnsure: true }, '{"obstacle":"Ids","isUnsure":true}'],
);
golden(LOST_LETTERS, [{ ...SOURCE[0], count: 3 }, `{${SOURCE[1]},"count":3}`], EMPTY);
golden(RESIGN, [{ brokerId }, '{"brokerId":2}'], EMPTY);
golden(DESCRIBE, EMPTY, [
  { addresses: [], leaderships: [{ groupId: group, leader: brokerId, term, ready: true, inSync: [brokerId] }] },
  '{"addresses":[],"leaderships":[{"groupId":7,"leader":2,"term":4,"ready":true,"inSync":[2]}]}',
]);
golden(
  SURVEY,
  [{ groupIds: [group] }, '{"groupIds":[7]}'],
  [
    {
      storeId: 's',
      metadataIndex: 3,
      replicas: [{ kind: 'busy', groupId: group, endOffset: 9, stableOffset: 5, lastWriteMs: null }],
    },
    '{"storeId":"s","metadataIndex":3,"replicas":[{"kind":"busy","groupId":7,"endOffset":9,"stableOffset":5,"lastWriteMs":null}]}',
  ],
);
golden(
  APPOINT,
  [
    [
      {
        groupId: group,
        survivor: { replicaId, brokerId, term, lastIndex: brands.logIndex(9) },
        term,
        membership,
        commands: ['AA=='],
      },
    ],
    `[{"groupId":7,"survivor":{"replicaId":3,"brokerId":2,"term":4,"lastIndex":9},"term":4,"membership":${MEMBERS},"commands":["AA=="]}]`,
  ],
  EMPTY,
);
golden(
  ADOPT,
  [[{ replicaId, newIndex: brands.logIndex(9) }], '[{"replicaId":3,"newIndex":9}]'],
  [{ adopted: [replicaId] }, '{"adopted":[3]}'],
);
golden(orphans.OPEN, EMPTY, [
  { led: [group], open: [{ ...producer, number: 6, groupId: group }] },
  '{"led":[7],"open":[{"producerId":8,"producerEpoch":1,"number":6,"groupId":7}]}',
]);
golden(
  orphans.KNOWN,
  [['8/6'], '["8/6"]'],
  [{ shards: [1], unfinished: [], committed: ['8/6'] }, '{"shards":[1],"unfinished":[],"committed":["8/6"]}'],
);
golden(
  orphans.END,
  [
    [{ ...producer, number: 6, groupId: group, isCommitted: true, coordinatorTerm: 0 }],
    '[{"producerId":8,"producerEpoch":1,"number":6,"groupId":7,"isCommitted":true,"coordinatorTerm":0}]',
  ],
  [{ isDone: true }, '{"isDone":true}'],
);
golden(
  VETO,
  [{ transactionalId: 't', number: 6 }, '{"transactionalId":"t","number":6}'],
  [{ isDurable: true }, '{"isDurable":true}'],
);
golden(
  ABORT,
  [{ producerId: 8, number: 6, shards: [1] }, '{"producerId":8,"number":6,"shards":[1]}'],
  [['aborted'], '["aborted"]'],
);
golden(
  BACKUP_SERVICES.capture,
  [
    { round: 'r', number: 1, completeUntilMs: 5, partitions: [{ topicId: 't', partition: 2, knownIndex: -1 }] },
    '{"round":"r","number":1,"completeUntilMs":5,"partitions":[{"topicId":"t","partition":2,"knownIndex":-1}]}',
  ],
  [
    [{ index: 9, term, logStartOffset: 0, logEndOffset: 5 }],
    '[{"index":9,"term":4,"logStartOffset":0,"logEndOffset":5}]',
  ],
);
golden(
  BACKUP_SERVICES.upload,
  [
    { round: 'r', partitions: [{ topicId: 't', partition: 2, from: 5, level: 0, newestTiered: '' }] },
    '{"round":"r","partitions":[{"topicId":"t","partition":2,"from":5,"level":0,"newestTiered":""}]}',
  ],
  [{ objects: [['k', 9]], partitions: [{ extents: [] }] }, '{"objects":[["k",9]],"partitions":[{"extents":[]}]}'],
);
golden(
  BACKUP_SERVICES.backfill,
  [
    { topicId: 't', partition: 2, number: 1, to: 9, level: 0 },
    '{"topicId":"t","partition":2,"number":1,"to":9,"level":0}',
  ],
  [{ objects: [], extents: [], emptyFrom: 5 }, '{"objects":[],"extents":[],"emptyFrom":5}'],
);
golden(
  BACKUP_SERVICES.cover,
  [{ topicIds: ['t'], limitMs: 100 }, '{"topicIds":["t"],"limitMs":100}'],
  [{ isCovered: true }, '{"isCovered":true}'],
);
golden(FINDS, [{ key: 'k' }, '{"key":"k"}'], [{ isFound: true }, '{"isFound":true}']);
golden(
  SEES_POINT,
  [{ address: 'a', clusterId: 'c', point: 1 }, '{"address":"a","clusterId":"c","point":1}'],
  [{ sizeBytes: 5, freeBytes: 9 }, '{"sizeBytes":5,"freeBytes":9}'],
);
golden(
  SKIP,
  [{ groupId: group, to: 9, isCheck: true }, '{"groupId":7,"to":9,"isCheck":true}'],
  [{ hasRecords: false }, '{"hasRecords":false}'],
);
golden(
  LEFT,
  [{ index: 9, topicId: 't' }, '{"index":9,"topicId":"t"}'],
  [{ replicas: 2, copying: 1 }, '{"replicas":2,"copying":1}'],
);
golden(
  RESTORE_OFFSETS,
  [
    { topic: { name: 'a', topicId: 't' }, positions: { group: 'g', offsets: [] } },
    '{"topic":{"name":"a","topicId":"t"},"positions":{"group":"g","offsets":[]}}',
  ],
  [{ errorCode: 0 }, '{"errorCode":0}'],
);

golden(
  RELAY,
  [{ to: brokerId, service: 'a', timeoutMs: 300, payload: batches }, '02 0261 ac02 abcd'],
  [batches, 'abcd'],
);
golden(COMPACTED, [group, `00 ${GROUP}`], [-1, '00 ffffffffffffffff']);
golden(CROWDED, [{ isFull: true, keep: 5, groupIds: [7, 7] }, `00 01 00000005 ${GROUP} ${GROUP}`], [undefined, '']);
golden(
  scrub.READ,
  [{ group, offset: 5, maxBytes: 256 }, `00 ${GROUP} 0000000000000005 00000100`],
  [[batches], '00 00 abcd'],
);
golden(
  scrub.READ_COMPACTED,
  [{ group, offset: 5, maxBytes: 256, compactedTo: 9 }, `00 ${GROUP} 0000000000000005 00000100 0000000000000009`],
  [batches, '00 00 abcd'],
);
golden(
  scrub.DIGEST,
  [{ group, range, isFullSpeed: true }, `00 ${GROUP} ${RANGE} 01`],
  [{ sizeBytes: 256, checksum: 0xfedcba98 }, '00 00 0000000000000100 fedcba98'],
);
golden(
  scrub.RESTORE,
  [{ group, range, source: brokerId }, `00 ${GROUP} ${RANGE} 00000002`],
  [{ hasFailed: false }, '00 00'],
);
golden(SEES_KEY, [Buffer.from('k'), '6b'], [true, '01']);
golden(
  lake.POSITIONS,
  [topicId, `00 ${TOPIC}`],
  [
    { positions: [{ partition: 2, logStartOffset: 5, endOffset: 9, exported: -1 }], epochs: [4] },
    `00 00000001 00000002 ${RANGE} ffffffffffffffff 00000004`,
  ],
);
golden(
  lake.READ,
  [{ topicId, partition: 2, from: 5, maxBytes: 256 }, `00 ${TOPIC} 00000002 0000000000000005 00000100`],
  [batches, '00 abcd'],
);
golden(lake.OWN, [topicId, `00 ${TOPIC}`], [offsets, `00 ${OFFSETS}`]);
golden(
  lake.KEPT,
  [{ topicId, positions: [{ partition: 2, offset: 5, epoch: 4 }] }, `00 ${TOPIC} ${OFFSETS} 00000004`],
  [offsets, `00 ${OFFSETS}`],
);
golden(lake.NOTE, [{ topicId, offsets }, `00 ${TOPIC} ${OFFSETS}`], [undefined, '00']);
golden(
  JOIN,
  [
    [{ transactionalId: 'a', ...producer, topicId, partition: 2, isJoining: true, isConfirmed: false }],
    `02 0261 ${PRODUCER} ${TOPIC} 00000002 01 00 00 00`,
  ],
  [
    [{ kind: 'open', number: 6 }, { kind: 'busy' }, { kind: 'refused', errorCode: 48 }],
    '04 00 0000000000000006 0000 00 01 0000000000000000 0000 00 02 0000000000000000 0030 00 00',
  ],
);
golden(
  END,
  [
    [{ topicId, partition: 2, end: { ...producer, number: 6, isCommitted: true, coordinatorTerm: 4 } }],
    `02 ${TOPIC} 00000002 ${PRODUCER} 0000000000000006 01 00000004 00 00`,
  ],
  [[6], '02 0006 00'],
);
golden(HOLD, [{ name: 'a', limitMs: 256 }, '0261 00000100 00'], [{ partitions: [3] }, '02 00000003 00']);
golden(RELEASE, [{ name: 'a', limitMs: 256 }, '0261 00000100 00'], [{ partitions: [] }, '01 00']);
const [start, START] = [{ partition: 2, offset: 5, leaderEpoch: 4 }, '{"partition":2,"offset":5,"leaderEpoch":4}'];
const counts = { waiting: 1, running: 2, delayed: 3, archiving: 4, accepted: 5, retried: 6, dead: 7, deleted: 8 };
golden(
  START_SHARE,
  [{ groupId: 'g', topicId: 't', proposed: start }, `{"groupId":"g","topicId":"t","proposed":${START}}`],
  [{ start }, `{"start":${START}}`],
);
golden(
  NEXT_RECORDS,
  [[{ log: brands.groupId(7), offset: 2, reads: true }], '[{"log":7,"offset":2,"reads":true}]'],
  [[{ offset: 3, end: 9, isRecord: true }, null], '[{"offset":3,"end":9,"isRecord":true},null]'],
);
const usage = { running: 1, held: 2, started: 7, confirmed: 5, wanted: 3 };
const reports = [{ topicId: 't', partition: 2, leaderEpoch: 4, session: 6, ...usage }];
golden(
  REQUEST_PERMITS,
  [
    { groupId: 'g', broker: brokerId, sequence: 9, slots: 3, reports },
    '{"groupId":"g","broker":2,"sequence":9,"slots":3,"reports":[{"topicId":"t","partition":2,"leaderEpoch":4,"session":6,"running":1,"held":2,"started":7,"confirmed":5,"wanted":3}]}',
  ],
  [
    { grant: { permits: [1], shortage: { limit: 'rate', retryInMs: 20 } } },
    '{"grant":{"permits":[1],"shortage":{"limit":"rate","retryInMs":20}}}',
  ],
);
golden(NUDGE, [{ groupId: 'g' }, '{"groupId":"g"}'], EMPTY);
golden(
  SHARE_OFFSETS,
  [
    { action: 'reset', groupId: 'g', targets: [{ topicId: 't', partition: 2, offset: 5 }] },
    '{"action":"reset","groupId":"g","targets":[{"topicId":"t","partition":2,"offset":5}]}',
  ],
  [
    [{ errorCode: 0, progress: { startOffset: 5, leaderEpoch: 4, lag: 10, counts } }],
    '[{"errorCode":0,"progress":{"startOffset":5,"leaderEpoch":4,"lag":10,"counts":{"waiting":1,"running":2,"delayed":3,"archiving":4,"accepted":5,"retried":6,"dead":7,"deleted":8}}}]',
  ],
);
golden(
  WRITE_DEAD_LETTERS,
  [{ topicId, partition: 2, batch: batches }, `00 ${TOPIC} 00000002 abcd`],
  [{ errorCode: 0, errorMessage: null }, '{"errorCode":0,"errorMessage":null}'],
);

test('every service has one golden request and response', () => {
  const source = new JsonKeys();
  onTestFinished(() => source.close());
  expect(covered.toSorted()).toEqual([...source.ofPeerServices().keys()].sort());
});

test('a replica that lacks a range responds with a status alone', () => {
  expectGolden(scrub.READ.response, [undefined, '00 01']);
});

test('a message with an unknown version is rejected', () => {
  expect(() => COMPACTED.request.decode(hex(`01 ${GROUP}`))).toThrow('version');
  expect(() => FINDS.request.decode(Buffer.from('{"version":2,"message":{"key":"k"}}'))).toThrow('version');
});
