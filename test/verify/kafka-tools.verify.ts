/** Runs the commands of Kafka 4.4's tools. Those that cannot work fail as docs/clients.md says. */
import { readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { KafkaTools } from './kafka-tools.ts';
import { KillableCluster, PATIENTLY } from './killable-cluster.ts';

const cluster = new KillableCluster({
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'super.users': 'User:ANONYMOUS',
  'offsets.topic.num.partitions': '3',
  'transaction.state.log.num.partitions': '3',
});
const tools = new KafkaTools(() => cluster.bootstrap);

/** Runs a command that must succeed, and checks its output against each pattern. */
async function ok(line: string, ...patterns: (RegExp | string)[]): Promise<string> {
  const output = await tools.succeeds(line);
  for (const pattern of patterns) expect.soft(output, `kafka-${line}`).toMatch(pattern);
  return output;
}

async function refused(line: string, reason: RegExp | string): Promise<void> {
  expect.soft(await tools.prints(line), `kafka-${line}`).toMatch(reason);
}

const eventually = (line: string, pattern: RegExp | string) =>
  expect.poll(() => tools.prints(line), PATIENTLY).toMatch(pattern);

/** Starts a tool that runs until it is stopped, and waits for its output to match. */
async function untilPrinted(line: string, pattern: RegExp | string) {
  const tool = tools.start(line);
  onTestFinished(async () => void (await tool.stop()));
  await expect.poll(() => tool.output, { ...PATIENTLY, timeout: 40_000 }).toMatch(pattern);
  return tool;
}

let files = 0;
function fileWith(content: string | object): string {
  const path = join(cluster.directory, `file-${files++}`);
  writeFileSync(path, typeof content === 'string' ? content : JSON.stringify(content));
  return path;
}

/** A topic with one partition and the records a, b and c. */
async function filled(topic: string): Promise<void> {
  await cluster.createTopics(1, topic);
  await tools.succeeds(`console-producer @ --topic ${topic}`, 'a\nb\nc\n');
}

describe('topics and records', () => {
  test('kafka-topics', async () => {
    await ok(
      'topics @ --create --topic orders --partitions 3 --replication-factor 3 --config retention.ms=7000000',
      'Created topic orders',
    );
    await ok('topics @ --create --topic orders --if-not-exists');
    await ok('topics @ --create --topic placed --replica-assignment 2:1');
    await ok('topics @ --alter --topic orders --partitions 5');
    await ok('topics @ --list --exclude-internal', /^orders\nplaced$/m);
    const described = await ok(
      'topics @ --describe --topic orders',
      /PartitionCount: 5.*retention.ms=7000000/,
      /Partition: 4\tLeader: \d.*Elr: \t/,
    );
    const paged = await ok(
      'topics @ --describe --partition-size-limit-per-response 2',
      /placed\tPartition: 0\tLeader: \d\tReplicas: 2,1/,
    );
    expect(paged.match(/(?<=orders\tPartition: )\d/g)).toEqual(['0', '1', '2', '3', '4']);
    await ok(`topics @ --describe --topic-id=${/TopicId: (\S+)/.exec(described)![1]}`, 'Topic: orders');
    await ok('topics @ --describe --topics-with-overrides', 'Topic: orders');
    for (const filter of ['under-replicated', 'unavailable', 'under-min-isr'])
      await ok(`topics @ --describe --${filter}-partitions`, /^$/);
    await ok('topics @ --describe --at-min-isr-partitions');
    await ok('topics @ --delete --topic placed');
    await refused('topics @ --describe --topic placed', 'does not exist');
  });

  test('kafka-console-producer, -console-consumer, -get-offsets and -delete-records', async () => {
    await filled('letters');
    await ok('console-consumer @ --topic letters --from-beginning --max-messages 3', 'a\nb\nc\n');
    await ok('console-consumer @ --topic letters --partition 0 --offset 2 --max-messages 1', /^c$/m);
    const partitions = [{ topic: 'letters', partition: 0, offset: 1 }];
    await ok(`delete-records @ --offset-json-file ${fileWith({ version: 1, partitions })}`, 'low_watermark: 1');
    for (const [time, offset] of Object.entries({
      latest: 3,
      earliest: 1,
      'earliest-local': 1,
      'max-timestamp': '[12]',
      1: 1,
    })) {
      await ok(`get-offsets @ --topic letters --time ${time}`, new RegExp(`^letters:0:${offset}$`, 'm'));
    }
    for (const time of ['latest-tiered', 'earliest-pending-upload'])
      await ok(`get-offsets @ --topic letters --time ${time}`, /^$/);
  });

  test("Java's producer continues in a topic that was deleted and created again", async () => {
    await cluster.createTopics(1, 'again');
    const producer = await untilPrinted(
      'verifiable-producer @ --topic again --max-messages 80 --throughput 10',
      'producer_send_success',
    );
    await ok('topics @ --delete --topic again');
    await ok('topics @ --create --topic again --partitions 1 --if-not-exists');
    await producer.exitCode;
    await expect.poll(async () => (await cluster.values('again')).at(-1), PATIENTLY).toBe('79');
  });

  test('the performance and verification tools', async () => {
    await cluster.createTopics(2, 'load', 'latency');
    const produce = 'producer-perf-test @ --topic load --num-records 100 --record-size 100 --throughput -1';
    await ok(produce, '100 records sent');
    await ok(`${produce} --transactional-id load --transaction-duration-ms 50`, '100 records sent');
    await ok('consumer-perf-test @ --topic load --num-records 200', /, 200, /);
    await ok('e2e-latency @ --topic latency --num-records 20 --producer-acks all --record-size 10', 'Avg latency');
    await ok(
      'verifiable-consumer @ --topic load --group-id verified --max-messages 200',
      'records_consumed',
      '"success":true',
    );
  });

  test('kafka-log-dirs and -dump-log', async () => {
    await filled('stored');
    // Brokers collect small batches before they write them to the partition's files.
    await ok('producer-perf-test @ --topic stored --num-records 40 --record-size 100000 --throughput -1');
    const output = await ok(
      'log-dirs @ --describe --topic-list stored --broker-list 1',
      /"partition":"stored-0","size":[1-9]/,
    );
    const directory = /"logDir":"([^"]+)"/.exec(output)![1]!;
    const segments = () =>
      readdirSync(directory, { recursive: true, encoding: 'utf8' }).filter((path) => /stored.*\.log$/.test(path));
    await expect.poll(segments, PATIENTLY).toHaveLength(1);
    await eventually(
      `dump-log --print-data-log --max-bytes 1000 --files ${join(directory, segments()[0]!)}`,
      /offset: 2 .*payload: c/,
    );
  });

  test('kafka-reassign-partitions and -leader-election', async () => {
    await ok('topics @ --create --topic moved --replica-assignment 1:2');
    const topics = fileWith({ version: 1, topics: [{ topic: 'moved' }] });
    await ok(
      `reassign-partitions @ --generate --topics-to-move-json-file ${topics} --broker-list 2,3`,
      'Proposed partition',
    );
    const plan = `--reassignment-json-file ${fileWith({ version: 1, partitions: [{ topic: 'moved', partition: 0, replicas: [3, 2] }] })}`;
    await ok(`reassign-partitions @ --execute --throttle 1000000 ${plan}`, 'Successfully started');
    await eventually(`reassign-partitions @ --verify ${plan}`, /is completed.*Clearing broker-level throttles/s);
    await ok('reassign-partitions @ --list', 'No partition reassignments found');
    await ok(`reassign-partitions @ --cancel ${plan}`, 'None of the specified partition reassignments are active');
    await eventually(
      'leader-election @ --election-type preferred --topic moved --partition 0',
      /Successfully completed|Valid replica already/,
    );
    await ok('topics @ --describe --topic moved', 'Leader: 3');
    await ok('leader-election @ --election-type preferred --all-topic-partitions');
    await ok('leader-election @ --election-type unclean --topic moved --partition 0', 'Valid replica already elected');
  });
});

describe('groups', () => {
  const checkGroup = async (protocol: string): Promise<void> => {
    const [topic, group] = [`${protocol}-input`, `--group ${protocol}-readers`];
    await filled(topic);
    const settings = `--command-property group.protocol=${protocol} --command-property auto.commit.interval.ms=200`;
    const consumer = await untilPrinted(
      `console-consumer @ --topic ${topic} ${group} --from-beginning ${settings}`,
      'c\n',
    );
    await eventually(`consumer-groups @ --describe ${group}`, new RegExp(`${topic} +0 +3 +3 +0 +\\S+ +/127`));
    await ok(`consumer-groups @ --describe ${group} --members --verbose`, `${topic}:0`);
    await ok(`consumer-groups @ --describe ${group} --state --verbose`, 'Stable');
    await ok('consumer-groups @ --describe --all-groups', topic);
    await ok(`consumer-groups @ --list --state stable --type ${protocol}`, `${protocol}-readers`);
    await ok('groups @ --list --consumer', new RegExp(`${protocol}-readers +${protocol} +consumer`, 'i'));
    await refused(`consumer-groups @ --delete ${group}`, 'GroupNotEmptyException');
    await consumer.stop();
    await eventually(`consumer-groups @ --describe ${group} --state`, 'Empty');
    const reset = `consumer-groups @ --reset-offsets ${group} --topic ${topic}`;
    const targets = {
      'to-earliest': 0,
      'to-offset 2': 2,
      'shift-by -1': 1,
      'to-current': 1,
      'by-duration PT1H': 0,
      'to-latest': 3,
      'to-datetime 2020-01-01T00:00:00.000': 0,
    };
    for (const [target, offset] of Object.entries(targets))
      await ok(`${reset} --${target} --execute`, new RegExp(`${topic} +0 +${offset}`));
    await ok(`${reset} --to-latest --dry-run --export`, `${topic},0,3`);
    await ok(`consumer-groups @ --reset-offsets ${group} --from-file ${fileWith(`${topic},0,2\n`)} --execute`, / 0 +2/);
    await ok(`consumer-groups @ --delete-offsets ${group} --topic ${topic}`, 'Successful');
    await ok(`${reset} --to-earliest --execute`);
    await ok(`consumer-groups @ --delete ${group}`, 'was successful');
  };

  test('kafka-consumer-groups and -groups with the classic protocol', () => checkGroup('classic'));
  test('kafka-consumer-groups and -groups with the consumer protocol', () => checkGroup('consumer'));

  test('kafka-verifiable-consumer with the consumer protocol', async () => {
    await filled('assigned');
    await ok(
      'verifiable-consumer @ --topic assigned --group-id assigned --max-messages 3 --group-protocol consumer --group-remote-assignor range',
      '"success":true',
    );
  });

  test('kafka-configs for groups', async () => {
    await ok('configs @ --alter --group tuned --add-config consumer.session.timeout.ms=50000', 'Completed');
    await ok('configs @ --describe --entity-type groups', /group tuned are:\n +consumer.session.timeout.ms=50000/);
    await ok('configs @ --describe --group tuned --all', 'consumer.heartbeat.interval.ms=5000');
    await ok('configs @ --alter --group tuned --delete-config consumer.session.timeout.ms', 'Completed');
  });

  test('kafka-streams-application-reset', async () => {
    await filled('words');
    await cluster.createTopics(1, 'counter-store-changelog');
    await ok('console-consumer @ --topic words --group counter --from-beginning --max-messages 3');
    await ok(
      'streams-application-reset @ --application-id counter --input-topics words --force',
      'Topic: words Partition: 0 Offset: 0',
    );
    expect(await ok('topics @ --list')).not.toContain('counter-store-changelog');
  });

  test('there are no Streams groups', async () => {
    await ok('streams-groups @ --list', /^$/);
    await refused('streams-groups @ --describe --group any', /does not support STREAMS_GROUP_DESCRIBE/);
  });
});

test('the tools for share groups consume, describe, reset and delete', async () => {
  const group = 'share-groups @ --group workers';
  const consume = 'console-share-consumer @ --topic jobs --group workers';
  const rewind = (to: string) => ok(`${group} --reset-offsets --topic jobs ${to} --execute`, /workers +jobs +0/);
  await cluster.createTopics(1, 'jobs');
  await tools.succeeds('console-producer @ --topic jobs', 'one\ntwo\nthree\n');
  await ok('configs @ --group workers --alter --add-config share.auto.offset.reset=earliest');
  await ok(`${consume} --max-messages 3 --release`, 'one\ntwo\nthree');
  await ok(`${group} --describe`, /workers +jobs +0 +0 +3/);
  const member = tools.start(`${consume} --max-messages 4 --formatter-property print.delivery=true`);
  await expect.poll(() => member.output, PATIENTLY).toMatch(/Delivery:\d\tthree/);
  await ok(`${group} --describe --members --verbose`, 'jobs:0');
  await ok(`${group} --describe --state`, /Stable +1/);
  await ok('groups @ --list --share', /workers +Share +share/);
  await refused(`${group} --delete`, /not empty/i);
  await tools.succeeds('console-producer @ --topic jobs', 'four\n');
  expect(await member.exitCode).toBe(0);
  await ok(`${group} --describe`, /workers +jobs +0 +4 +0/);
  await rewind('--to-earliest');
  await ok('share-consumer-perf-test @ --topic jobs --group workers --num-records 4', /, 4, /);
  await rewind('--to-datetime 2020-01-01T00:00:00.000');
  await ok('verifiable-share-consumer @ --topic jobs --group-id workers --max-messages 4', '"count":4');
  await ok(`${group} --delete-offsets --topic jobs`, 'Successful');
  await ok(`${group} --describe`, 'no offset information');
  await ok(`${group} --delete`, 'successful');
  await ok('share-groups @ --list', /^$/);
});

describe('kafka-transactions', () => {
  const producers = (topic: string) => `transactions @ describe-producers --topic ${topic} --partition 0`;

  test('lists and describes transactions, and aborts one in all of its partitions', async () => {
    await cluster.createTopics(1, 'debits', 'credits');
    await cluster.begin('billing-1', ['debits', 'credits']);
    await cluster.write('debits', 0, [['k', 'later']]);
    await ok('transactions @ list --duration-filter 0', /billing-1.*Ongoing/);
    expect(await ok('transactions @ list --transactional-id-pattern billing-\\d+', 'billing-1')).not.toContain(
      'writer-',
    );
    await refused('transactions @ list --transactional-id-pattern billing-(', 'INVALID_REGULAR_EXPRESSION');
    await ok(
      'transactions @ describe --transactional-id billing-1',
      /Ongoing.*(debits-0,credits-0|credits-0,debits-0)/,
    );
    const described = await ok(producers('debits'), /^\d+\s+0\s+[1-9]\d*\s+0\s+\d+\s+None/m);
    const [, id, epoch] = /^(\d+)\s+(\d+)\s+-1\s+0\s+\d+\s+0\s/m.exec(described)!;
    for (const scope of ['--topic debits', '--broker-id 1', '--broker-id 2']) {
      expect(await ok(`transactions @ find-hanging ${scope} --max-transaction-timeout 0`, 'StartOffset')).not.toContain(
        'debits',
      );
    }
    expect(await cluster.values('debits')).toEqual([]);

    await ok('transactions @ abort --topic debits --partition 0 --start-offset 0');
    await ok('transactions @ describe --transactional-id billing-1', 'CompleteAbort');
    expect(await cluster.values('debits')).toEqual(['later']);
    await ok(producers('credits'), /None/);

    await cluster.begin('billing-1', ['debits']);
    await refused(
      `transactions @ abort --topic debits --partition 0 --producer-id ${id} --producer-epoch ${epoch} --coordinator-epoch 99`,
      'invalid producer epoch',
    );
    await ok('transactions @ describe --transactional-id billing-1', 'Ongoing');
    await ok('transactions @ forceTerminateTransaction --transactionalId billing-1');
    await eventually('transactions @ describe --transactional-id billing-1', /Empty|CompleteAbort/);
    expect([await cluster.values('debits'), await cluster.values('credits')]).toEqual([['later'], []]);
  });
});

describe('configs and security', () => {
  test('kafka-configs', async () => {
    await cluster.createTopics(1, 'tuned');
    const entities = {
      '--topic tuned': 'retention.ms=9000000',
      '--broker-defaults': 'log.retention.ms=9000000',
      '--broker 1': 'leader.replication.throttled.rate=9000000',
      '--user alice': 'producer_byte_rate=9000000',
      '--user-defaults': 'consumer_byte_rate=9000000',
      '--client reports': 'request_percentage=90',
      '--client-defaults': 'producer_byte_rate=9000000',
      '--user alice --client reports': 'controller_mutation_rate=90',
      '--ip 127.0.0.9': 'connection_creation_rate=90',
      '--ip-defaults': 'connection_creation_rate=9000',
    };
    for (const [entity, config] of Object.entries(entities)) {
      await ok(`configs @ --alter ${entity} --add-config ${config}`, 'Completed');
      await ok(`configs @ --describe ${entity}`, config);
      await ok(`configs @ --alter ${entity} --delete-config ${config.split('=')[0]}`, 'Completed');
    }
    await ok('configs @ --describe --entity-type topics --all', 'All configs for topic tuned');
    await ok('configs @ --describe --entity-type brokers --all', 'All configs for broker 3', 'node.id=2');
    await refused('configs @ --alter --broker 1 --add-config log.retention.ms=1', 'InvalidRequestException');
    await refused('configs @ --describe --broker-logger 1', 'InvalidRequestException');
  });

  test('kafka-configs for SCRAM users', async () => {
    const add = 'configs @ --alter --user bob --add-config';
    await refused(`${add} SCRAM-SHA-256=[password=one],SCRAM-SHA-512=[password=two]`, 'DuplicateResourceException');
    await ok(`${add} SCRAM-SHA-512=[iterations=8192,password=two]`, 'Completed');
    await ok('configs @ --describe --entity-type users', "'bob' are SCRAM-SHA-512=iterations=8192");
    await ok('configs @ --alter --user bob --delete-config SCRAM-SHA-512', 'Completed');
  });

  test('kafka-acls', async () => {
    const acl =
      '--allow-principal User:alice --producer --consumer --topic pay --group pay --transactional-id pay --resource-pattern-type prefixed';
    await ok(`acls @ --add ${acl}`);
    await ok('acls @ --list --principal User:alice', 'resourceType=TRANSACTIONAL_ID', 'operation=WRITE');
    await ok(`acls @ --remove --force ${acl}`);
    await ok('acls @ --list', /^$/);
  });

  test('delegation tokens are not enabled', async () => {
    const hmac = '--hmac AAAA';
    const commands = [
      '--describe',
      '--create --max-life-time-period -1',
      `--renew --renew-time-period -1 ${hmac}`,
      `--expire --expiry-time-period -1 ${hmac}`,
    ];
    for (const command of commands) {
      await refused(
        `delegation-tokens @ --command-config ${fileWith('')} ${command}`,
        'Delegation Token feature is not enabled',
      );
    }
  });

  test('there are no client metrics subscriptions', async () => {
    await ok('client-metrics @ --list', /^\s*$/);
    await ok('client-metrics @ --describe', /^\s*$/);
    await refused('client-metrics @ --alter --name all --interval 1000', 'InvalidRequestException');
  });
});

describe('the cluster', () => {
  test('kafka-broker-api-versions', async () => {
    await ok(
      'broker-api-versions @',
      'Produce(0): 0 to 13 [usable: 13]',
      'DescribeQuorum(55): 0 to 2 [usable: 2]',
      '(id: 3 rack: null isFenced: false)',
    );
  });

  test('kafka-features', async () => {
    const release =
      /metadata.version +SupportedMinVersion: 4.4-IV2 +SupportedMaxVersion: 4.4-IV2 +FinalizedVersionLevel: 4.4-IV2/;
    await ok(
      'features @ describe',
      release,
      /group.version .*FinalizedVersionLevel: 1 /,
      /transaction.version .*FinalizedVersionLevel: 2 /,
    );
    await ok('features @ describe --node-id 2', release);
    await ok('features @ upgrade --metadata 4.4', 'metadata.version was upgraded to 33');
    await ok('features @ upgrade --feature group.version=1 --dry-run', 'group.version can be upgraded to 1');
    await ok('features @ disable --feature streams.version', 'streams.version was disabled');
    await ok('features @ version-mapping', 'metadata.version=33');
    await ok('features @ feature-dependencies --feature group.version=1', 'group.version=1');
    await refused('features @ upgrade --release-version 4.4', 'Flotilla does not have this feature');
    await refused('features @ downgrade --metadata 4.2', 'It is read-only');
    await refused('features @ disable --feature transaction.version', 'downgrades are not supported');
  });

  test('kafka-metadata-quorum and -cluster, while all brokers run', async () => {
    const id = /Cluster ID: (\S+)/.exec(await ok('cluster cluster-id @'))![1]!;
    await ok('cluster list-endpoints @', /^3 +127.0.0.1 .*unfenced/m);
    await refused('cluster unregister @ --id 3', 'InvalidRequestException');
    for (const server of cluster.bootstrap.split(',')) {
      const voter = /\{"id": 3, "directoryId": "[\w-]{22}", "endpoints": \["CONTROLLER:\/\/127.0.0.1:\d+"\]\}/;
      await ok(`metadata-quorum --bootstrap-server ${server} describe --status`, id, /LeaderId: +[123]/, voter);
    }
    await eventually(
      'metadata-quorum @ describe --replication --human-readable',
      /(\s0\s+\d{1,3} ms ago\s+\d{1,3} ms ago\s+(Leader|Follower).*){3}/s,
    );
    await refused(
      'metadata-quorum @ remove-controller -i 3 -d AAAAAAAAAAAAAAAAAAAABg',
      'does not support REMOVE_RAFT_VOTER',
    );
    await refused(`metadata-quorum --bootstrap-controller ${cluster.bootstrap} describe --status`, /endpoint type/i);
  });

  test('kafka-metadata-quorum, -cluster and -topics, after the controller was killed', async () => {
    const leader = /LeaderId: +(\d)/.exec(await ok('metadata-quorum @ describe --status'))![1]!;
    await cluster.crash([Number(leader)], async () => {
      await eventually(
        'metadata-quorum @ describe --status',
        new RegExp(`LeaderId: +[^${leader} ].*MaxFollowerLag: +[1-9]`, 's'),
      );
      await eventually(
        'cluster list-endpoints @ --include-fenced-brokers',
        new RegExp(`^${leader} +127.0.0.1 .* fenced`, 'm'),
      );
      await eventually('topics @ --describe --under-replicated-partitions', 'Topic: orders');
    });
    await eventually('metadata-quorum @ describe --status', /MaxFollowerLag: +0/);
  });
});
