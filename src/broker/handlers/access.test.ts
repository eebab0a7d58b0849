/** Authorization precedes any lookup, so a client without permissions cannot change or discover anything. */

import { describe, expect, test } from 'vitest';
import { FakeBroker } from '../../../test/fakes/fake-broker.ts';
import { kafkaHandlers } from '../../../test/fakes/kafka-handlers.ts';
import { type RequestVocabulary, randomRequest } from '../../../test/fakes/random-request.ts';
import { BACKUP } from '../../admin-api/backup.ts';
import type { AdminCommand } from '../../admin-api/command.ts';
import { DOCTOR } from '../../admin-api/doctor.ts';
import { LAKE } from '../../admin-api/lake.ts';
import { PLACEMENT } from '../../admin-api/placement.ts';
import { RECOVERY } from '../../admin-api/recovery.ts';
import { RESTORE } from '../../admin-api/restore.ts';
import type { AnyApi } from '../../kafka-protocol/api.ts';
import { ZERO_UUID } from '../../kafka-protocol/byte-reader.ts';
import { decodeRequest, encodeRequest, encodeResponse } from '../../kafka-protocol/headers.ts';
import { CONSUMER_OFFSETS_TOPIC } from '../../kafka-protocol/internal-topics.ts';
import { jobIdsApi } from '../../kafka-protocol/job-ids-api.ts';
import { jobsApi } from '../../kafka-protocol/jobs-api.ts';
import { consumerGroupDescribeApi } from '../../kafka-protocol/messages/consumer-group-describe.ts';
import { consumerGroupHeartbeatApi } from '../../kafka-protocol/messages/consumer-group-heartbeat.ts';
import { listTransactionsApi } from '../../kafka-protocol/messages/list-transactions.ts';
import { shareAcknowledgeApi, shareFetchApi } from '../../kafka-protocol/messages/share-fetch.ts';
import { shareGroupDescribeApi } from '../../kafka-protocol/messages/share-group-describe.ts';
import { shareGroupHeartbeatApi } from '../../kafka-protocol/messages/share-group-heartbeat.ts';
import {
  alterShareGroupOffsetsApi,
  deleteShareGroupOffsetsApi,
  describeShareGroupOffsetsApi,
} from '../../kafka-protocol/messages/share-group-offsets.ts';
import { encodeRecordBatch } from '../../kafka-protocol/records.ts';
import type { TransactionPartition } from '../../modules/transactions/transaction-command.ts';
import type { TransactionShard } from '../../modules/transactions/transaction-shard.ts';
import { SeededRandom } from '../../std/seeded-random.ts';
import type { HandlerTable } from '../network/dispatch.ts';
import { type Acl, aclKey } from '../security/acl.ts';
import { AclAuthorizer, type ClientRights } from '../security/authorizer.ts';
import type { Right } from '../security/rights.ts';
import { commandHandlers } from './command-handlers.ts';

const REQUESTS_PER_VERSION = 12;
/** For Flotilla's own APIs, which have one version but many commands. */
const COMMANDS = 80;
const WORDS: RequestVocabulary = {
  strings: ['t', 'u', 'g', 'h', '1', '', 'status', 'rejects', 'plan', 'user'],
  // No topic has these ids. Whether an id exists is not secret.
  uuids: [ZERO_UUID, 'AAAAAAAAAAAAAAAAAAAABg'],
  bytes: [new Uint8Array(0), encodeRecordBatch([{ timestamp: 1 }])],
};
const AUTHORIZER = 'authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer';
const ACL: Acl = {
  resourceType: 2,
  patternType: 3,
  name: 't',
  principal: 'User:alice',
  host: '*',
  operation: 2,
  permission: 3,
};

class Served {
  readonly broker = new FakeBroker(AUTHORIZER);
  readonly handlers: HandlerTable;
  readonly commands: string[] = [];

  constructor() {
    this.broker.addTopic(CONSUMER_OFFSETS_TOPIC, [1]);
    this.broker.principal = 'User:eve';
    const commands = [LAKE, DOCTOR, BACKUP, PLACEMENT, RESTORE, RECOVERY]
      .flatMap((table) => Object.values<AdminCommand>(table))
      .map((command) => ({
        command,
        run: () => {
          this.commands.push(command.name);
          return Promise.resolve({ kind: 'done', result: { name: 't' } } as const);
        },
      }));
    this.handlers = kafkaHandlers(this.broker);
    for (const handler of commandHandlers(commands, this.broker.services)) this.handlers.add(handler);
  }

  /** Waits a limited time, because some requests are parked for longer. */
  async ask(api: AnyApi, version: number, frame: Uint8Array): Promise<string> {
    const context = this.broker.context(version);
    const handler = this.handlers.find(api.key, version)!;
    let response: unknown;
    void Promise.resolve(handler.handle(decodeRequest(api, frame).body, context)).then((answer) => {
      response = answer;
    });
    await this.broker.time.runFor(11_000);
    if (response === undefined) return `none: ${context.closedFor}`;
    return Buffer.concat(encodeResponse(api, version, 7, response as never)).toString('latin1');
  }

  /** All state that requests could change. */
  state(): unknown {
    const { created, changes, raises, unregistered, elected, security, partitions, producerId } = this.broker;
    const logs = [...partitions.values()].map(({ produced, logStartOffset }) => [produced.length, logStartOffset]);
    return structuredClone({
      created,
      changes,
      raises,
      unregistered,
      elected,
      producerId,
      logs,
      commands: this.commands,
      acls: [...security.acls.keys()],
      quotas: [...security.quotas.keys()],
    });
  }
}

function* requests(handlers: HandlerTable, random: SeededRandom): Generator<[AnyApi, number, Buffer]> {
  for (const { api } of handlers.all()) {
    for (let version = api.versions.min; version <= api.versions.max; version++) {
      for (let left = api.isPrivate ? COMMANDS : REQUESTS_PER_VERSION; left > 0; left--) {
        yield [api, version, randomRequest(api, version, 7, random, WORDS).subarray(4)];
      }
    }
  }
  // Random requests never have the resource type of groups.
  const resources = [{ resourceType: 32, resourceName: 'g', configurationKeys: null, configs: [] }];
  for (const { api } of [...handlers.all()].filter(({ api }) => /(Describe|Alter)Configs$/.test(api.name))) {
    const body = { resources, validateOnly: false } as never;
    yield [api, 1, Buffer.concat(encodeRequest(api, 1, { correlationId: 7, clientId: null }, body)).subarray(4)];
  }
}

describe('a client without permissions', () => {
  test('changes nothing, and gets the same responses whether or not topics and groups exist', async () => {
    const [full, empty] = [new Served(), new Served()];
    for (const served of [full, empty]) {
      served.broker.security = {
        ...served.broker.security,
        acls: served.broker.security.acls.withChanges([[aclKey(ACL), ACL]]),
      };
      served.broker.authorizer = new AclAuthorizer({
        acls: () => served.broker.security.acls,
        superUsers: new Set(),
        superUserListeners: undefined,
        allowsIfNoAcl: false,
      });
    }
    full.broker.addTopic('t', [1, 1], { 'retention.ms': '7' });
    full.broker.addTopic('u', [2]);
    full.broker.partition('t').append(10, 10);
    const before = [full.state(), empty.state()];
    for (const [api, version, frame] of requests(full.handlers, new SeededRandom(1))) {
      const [there, nowhere] = [await full.ask(api, version, frame), await empty.ask(api, version, frame)];
      const asked = `${api.name} v${version}: ${JSON.stringify(decodeRequest(api, frame).body).slice(0, 500)}`;
      expect(there, asked).toBe(nowhere);
      expect([full.state(), empty.state()], asked).toEqual(before);
    }
  });
});

describe('handlers', () => {
  test('check exactly the permissions that they declare', async () => {
    const served = new Served();
    const { topicId } = served.broker.addTopic('t', [1]);
    const random = new SeededRandom(1);
    const asked = new Map<string, Set<Right>>();
    let current = new Set<Right>();
    const decide = (right: Right): boolean => {
      current.add(right);
      return random.chance(0.5);
    };
    const allow = (right: Right): boolean => current.add(right).has(right);
    const rights: ClientRights = { has: decide, hasSomewhere: decide, operationsOn: () => 0 };
    served.broker.authorizer = { isEnabled: true, rightsOf: () => rights, isSuperUser: () => false };
    for (const log of served.broker.partitions.values()) {
      log.produce = (_records, _options, done) =>
        done({ errorCode: 0, baseOffset: 3, logAppendTimeMs: 5, logStartOffset: 1, errorMessage: null });
    }
    for (const [api, version, frame] of requests(served.handlers, random)) {
      current = asked.get(api.name) ?? new Set();
      asked.set(api.name, current);
      if (api.name === 'DescribeTransactions') {
        for (const id of WORDS.strings) await openTransaction(served.broker, id, { topicId, partition: 0 });
      }
      await served.ask(api, version, frame);
    }
    // Random filters rarely match a transaction.
    current = asked.get(listTransactionsApi.name)!;
    const unfiltered = encodeRequest(
      listTransactionsApi,
      0,
      { correlationId: 7, clientId: null },
      { stateFilters: [], producerIdFilters: [] },
    );
    await served.ask(listTransactionsApi, 0, Buffer.concat(unfiltered).subarray(4));
    // Nor do random requests describe a group that has an assignment.
    served.broker.authorizer = { ...served.broker.authorizer, rightsOf: () => ({ ...rights, has: allow }) };
    const ask = (api: AnyApi, body: object): Promise<string> => {
      current = asked.get(api.name)!;
      const frame = encodeRequest(api, api.versions.max, { correlationId: 7, clientId: null }, body as never);
      return served.ask(api, api.versions.max, Buffer.concat(frame).subarray(4));
    };
    const member = { groupId: 'assigned', memberId: 'm', memberEpoch: 0, rebalanceTimeoutMs: 1000 };
    await ask(consumerGroupHeartbeatApi, { ...member, subscribedTopicNames: ['t'], topicPartitions: [] });
    await ask(consumerGroupDescribeApi, { groupIds: ['assigned'] });
    const worker = { groupId: 'shared', memberId: 'm' };
    const partitions = [{ partitionIndex: 0, acknowledgementBatches: [] }];
    const session = { ...worker, topics: [{ topicId, partitions }] };
    const offsets = { groupId: 'shared', topics: [{ topicName: 'unknown', partitions: [] }] };
    await ask(alterShareGroupOffsetsApi, offsets);
    await ask(deleteShareGroupOffsetsApi, offsets);
    await ask(describeShareGroupOffsetsApi, { groups: [offsets], includeFailures: true });
    await ask(shareGroupHeartbeatApi, { ...worker, memberEpoch: 0, subscribedTopicNames: ['t'] });
    await ask(shareGroupDescribeApi, { groupIds: ['shared'] });
    await ask(shareFetchApi, {
      ...session,
      shareSessionEpoch: 0,
      maxWaitMs: 0,
      minBytes: 0,
      maxRecords: 1,
      batchSize: 1,
      forgottenTopicsData: [],
    });
    await ask(shareAcknowledgeApi, { ...session, shareSessionEpoch: 1 });
    for (const action of ['forget', 'copy'])
      await ask(jobsApi, { action, groupId: 'shared', topic: 't', partition: 0 });
    const place = { topic: 't', partition: 0, partitionCount: 1, topicId };
    for (const action of ['get', 'cancel'])
      await ask(jobIdsApi, { ...place, action, groupId: 'shared', hash: new Uint8Array(0) });
    await ask(BACKUP.status.api, { command: 'status', topic: null, options: Buffer.from('{}') });
    const named = [...served.handlers.all()].map(({ api, access }) => [api.name, sorted(access)]);
    expect(Object.fromEntries([...asked].map(([name, set]) => [name, sorted([...set])]))).toEqual(
      Object.fromEntries(named),
    );
  });
});

/** Only a transaction with partitions has topics to be described. */
async function openTransaction(
  broker: FakeBroker,
  transactionalId: string,
  place: TransactionPartition,
): Promise<void> {
  const shard = broker.transactions.shardOf(transactionalId) as TransactionShard;
  const request = { transactionalId, isGone: () => false };
  shard.init({ ...request, identity: undefined, timeoutMs: 2 ** 31 - 1 }, ({ identity }) =>
    shard.join({ ...request, identity, partitions: [place] }, () => undefined),
  );
  await broker.time.runFor(10);
}

function sorted(rights: readonly Right[]): string[] {
  return rights.map(({ resourceType, operation }) => `${resourceType} ${operation}`).sort();
}
