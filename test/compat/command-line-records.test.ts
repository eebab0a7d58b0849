/** `flotilla produce`, `consume`, `groups reset`, `configs` and completion, checked with kafkajs. */

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import kafkajs, { Kafka, logLevel, Partitioners, type ProducerConfig } from 'kafkajs';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { createClient, parseEndpoints } from '../../src/cli/connection-options.ts';
import { RecordPrinter } from '../../src/cli/data/record-printer.ts';
import { createProgram } from '../../src/cli/program.ts';
import { completeWords } from '../../src/cli/setup/complete-words.ts';
import { commitOffsets, committedOffsets } from '../../src/client/admin/group-positions.ts';
import { describeGroup } from '../../src/client/admin/groups.ts';
import { textOf } from '../../src/client/bytes-as-text.ts';
import { ownConfigs } from '../../src/client/configs.ts';
import { type Piece, readPartitions } from '../../src/client/consumer/read-partitions.ts';
import type { KafkaClient } from '../../src/client/kafka-client.ts';
import { applyReset, planReset } from '../../src/client/operations/reset-plan.ts';
import { Producer } from '../../src/client/producer.ts';
import { produceApi } from '../../src/kafka-protocol/messages/produce.ts';
import { startWorker } from '../../src/queue/queue.ts';
import '../support/kafkajs-codecs.ts';
import type { Cluster } from '../../src/testing/testing.d.cts';
import { runFlotilla } from '../support/run-flotilla.ts';
import { startCluster } from '../support/testing-package.ts';
import { until } from '../support/until.ts';

let cluster: Cluster;
let client: KafkaClient;
let kafka: Kafka;
beforeAll(async () => {
  cluster = await startCluster();
  client = createClient({ bootstrapServer: parseEndpoints(cluster.brokers[0]!), timeout: 60 });
  kafka = new Kafka({ brokers: cluster.brokers, logLevel: logLevel.NOTHING });
});
afterAll(async () => {
  client.close();
  await cluster.stop();
});

const flotilla = async (line: string) =>
  (await runFlotilla({ bootstrap: cluster.brokers }, ...line.split(' '), '--timeout', '60')).output;
const lines = async (line: string) => (await flotilla(line)).split('\n').slice(0, -1);
const numbers = (count: number) => Array.from({ length: count }, (_, index) => `${index}`);

async function produce(line: string, input: string | Buffer): Promise<string> {
  const stdin = vi.spyOn(process, 'stdin', 'get');
  stdin.mockReturnValue(Readable.from([Buffer.from(input)]) as typeof process.stdin);
  return flotilla(`produce ${line}`).finally(() => stdin.mockRestore());
}

async function otherProducer(config: ProducerConfig = {}) {
  const producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner, ...config });
  onTestFinished(() => producer.disconnect());
  await producer.connect();
  return producer;
}

test('a key goes to the partition that other producers choose', async () => {
  await flotilla('topics create keys --partitions 5');
  const keys = numbers(40).map((number) => `${'é'.repeat(Number(number) % 7)}${number}`);
  const said = await produce('keys --key-separator :', keys.map((key) => `${key}:ours`).join('\r\n'));
  expect(said).toBe('Wrote 40 records to keys, in 5 partitions\n');
  await (await otherProducer()).send({ topic: 'keys', messages: keys.map((key) => ({ key, value: 'theirs' })) });
  const records = (await lines('consume keys --json')).map((line) => JSON.parse(line));
  expect(records).toHaveLength(80);
  expect(new Set(records.map(({ key, partition }) => `${key} ${partition}`)).size).toBe(40);
  expect(await lines('consume keys --key é1 --key-separator =')).toEqual(['é1=ours', 'é1=theirs']);
});

test('batches of every codec are read, from and until offsets and times inside them', async () => {
  await flotilla('topics create codecs --partitions 1');
  const producer = await otherProducer();
  const startMs = Date.now() - 3_600_000;
  const { None, GZIP, Snappy, LZ4, ZSTD } = kafkajs.CompressionTypes;
  for (const [batch, compression] of [None, GZIP, Snappy, LZ4, ZSTD].entries()) {
    const messages = [2 * batch, 2 * batch + 1].map((at) => ({ value: `${at}`, timestamp: `${startMs + at * 1000}` }));
    await producer.send({ topic: 'codecs', compression, messages });
  }
  expect(await lines('consume codecs --from 2h')).toEqual(numbers(10));
  expect(await lines(`consume codecs --from ${new Date(startMs + 2500).toISOString()} --until 5`)).toEqual(['3', '4']);
  expect(await lines('consume codecs --last 3 --limit 2')).toEqual(['7', '8']);
  expect(await lines('consume codecs --contains 9')).toEqual(['9']);
  expect(await lines('consume codecs --from 5m')).toEqual([]);
  await expect(flotilla('consume codecs --partition 1')).rejects.toThrow('has no partition 1, only 0');
  await expect(flotilla('consume nothing')).rejects.toThrow('Topic nothing does not exist');
});

test('--last counts the matches of all partitions, and without a filter the records of each', async () => {
  await flotilla('topics create latest --partitions 3');
  const startMs = Date.now() - 60_000;
  const messages = numbers(300).map((value, at) => ({
    partition: at % 3,
    key: [3, 30, 61].includes(at) ? 'ada' : 'bob',
    value,
    timestamp: `${startMs + at}`,
  }));
  await (await otherProducer()).send({ topic: 'latest', messages });
  const last = async (flags: string) =>
    (await lines(`consume latest --last ${flags}`)).map(Number).sort((a, b) => a - b);
  expect(await last('1 --key ada')).toEqual([61]);
  expect(await last('2 --key ada')).toEqual([30, 61]);
  expect(await last('9 --key ada')).toEqual([3, 30, 61]);
  expect(await last('0 --key ada')).toEqual([]);
  expect(await last('1 --key nobody')).toEqual([]);
  expect(await last('1 --key ada --partition 0')).toEqual([30]);
  expect(await last('1 --key ada --until 10')).toEqual([3]);
  expect(await last('1 --key ada --follow --limit 1')).toEqual([61]);
  expect(await last('2 --contains 11')).toEqual([119, 211]);
  expect(await last('1')).toEqual([297, 298, 299]);
});

test('aborted and open transactions are left out unless asked for', async () => {
  await flotilla('topics create money --partitions 1');
  const producer = await otherProducer({ transactionalId: 'money' });
  for (const ending of ['abort', 'commit', 'abort', 'open'] as const) {
    const transaction = await producer.transaction();
    await transaction.send({ topic: 'money', messages: [{ value: ending }] });
    if (ending !== 'open') await transaction[ending]();
  }
  expect(await lines('consume money')).toEqual(['commit']);
  expect(await lines('consume money --last 1')).toEqual(['commit']);
  expect(await lines('consume money --isolation read_uncommitted')).toEqual(['abort', 'commit', 'abort', 'open']);
  // Offset 2 is the committed record, and 6 the open one.
  for (const offset of [0, 3, 7])
    await commitOffsets(client, `money-${offset}`, [{ topic: 'money', partition: 0, offset }]);
  expect(await flotilla('groups list')).toMatch(/^money-0 .* 5\nmoney-3 .* 1\nmoney-7 .* 0$/m);
  expect(await flotilla('groups describe money-3')).toMatch(/^money +0 +3 +7 +1$/m);
});

test('a topic is copied through JSON, byte for byte', async () => {
  for (const topic of ['original', 'copy']) await flotilla(`topics create ${topic} --partitions 1`);
  await produce('original --key k --header trace=1', '{"id": 9223372036854775807}');
  await produce('original --input whole', Buffer.from([0xff, 0x0a, 0x00]));
  const original = await flotilla('consume original --json');
  expect(original).toContain('"key":"k","value":{"id": 9223372036854775807},"headers":[{"key":"trace","value":"1"}]');
  expect(await produce('copy --input json', original)).toBe('Wrote 2 records to copy: partition 0, offsets 0 to 1\n');
  expect(await flotilla('consume copy --json')).toBe(original.replaceAll('original', 'copy'));
});

test('a copy stops at a record that retention would delete, unless an option renews or keeps its time', async () => {
  await flotilla('topics create recent --partitions 1');
  await flotilla('topics create archive --partitions 1 --config retention.ms=-1');
  const timestamp = Date.now() - 30 * 86_400_000;
  const input = [{ value: 'new' }, { value: 'old', timestamp }].map((each) => JSON.stringify(each)).join('\n');
  await expect(produce('recent --input json', input)).rejects.toThrow(
    /Line 2: .*retention.ms=604800000.*up to line 1/s,
  );
  await produce('recent --input json --timestamps now', input);
  expect(await flotilla('consume recent --json')).not.toContain(`${timestamp}`);
  for (const target of ['recent --timestamps keep', 'archive']) {
    await produce(`${target} --input json`, input);
    expect(await flotilla(`consume ${target.split(' ')[0]} --json`)).toContain(`${timestamp}`);
  }
});

test("AlterConfigs resets Kafka's configs of a topic, and keeps Flotilla's own", async () => {
  await flotilla('topics create altered --config backup.enable=false --config segment.ms=60000');
  const admin = kafka.admin();
  const configEntries = [{ name: 'retention.ms', value: '5000' }];
  await admin.alterConfigs({ validateOnly: false, resources: [{ type: 2, name: 'altered', configEntries }] });
  await admin.disconnect();
  await expect
    .poll(() => ownConfigs(client, 'altered'))
    .toMatchObject({ 'backup.enable': 'false', 'retention.ms': '5000' });
  expect(await ownConfigs(client, 'altered')).not.toHaveProperty(['segment.ms']);
});

test("batches shrink to the topic's size limit, and a failure reports how much input was written", async () => {
  await flotilla('topics create small --partitions 1 --config max.message.bytes=2000');
  await produce('small', numbers(500).join('\n'));
  await expect(produce('small', 'x'.repeat(3000))).rejects.toThrow(/MESSAGE_TOO_LARGE.*Not acknowledged: line 1$/);
  await expect(produce('small --key-separator :', 'a:500\nb\nc:1\n')).rejects.toThrow(
    'Line 2: There is no ":" between key and value. Everything up to line 1 was written, and nothing after it',
  );
  expect(await lines('consume small')).toEqual(numbers(501));
});

test('a file is checked completely before any of it is written', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'flotilla-produce-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const produceFile = (content: string, ...options: string[]) => {
    writeFileSync(join(directory, 'file'), content);
    return runFlotilla(
      { bootstrap: cluster.brokers },
      'produce',
      'saved',
      join(directory, 'file'),
      '--input=csv',
      '--key-column=k',
      ...options,
    );
  };
  const created = await flotilla(
    'topics create saved --config max.message.bytes=2000 --config cleanup.policy=compact --json',
  );
  expect(JSON.parse(created)).toEqual({ topic: 'saved', isCreated: true, partitions: 1, replicationFactor: 3 });
  const large = 'x'.repeat(3000);
  for (const [row, problem] of [
    ['b', '1 cell'],
    [',2', 'no key'],
    [`b,${large}`, 'too large'],
  ])
    await expect(produceFile(`k,v\na,1\n${row}`)).rejects.toThrow(
      new RegExp(`^Line 3: .*${problem}.*Nothing was written$`),
    );
  await produceFile(`k,v\nb,${large}`, '--compression=gzip');
  expect(await lines('consume saved --key-separator \\t')).toEqual([`b\t{"k":"b","v":"${large}"}`]);
  await expect(flotilla('topics trim saved --all --dry-run')).rejects.toThrow('cleanup.policy=compact');
});

test('a topic is trimmed by offset, by time and completely', async () => {
  await flotilla('topics create logs --partitions 2');
  const startMs = Date.now();
  const records = [0, 1, 2, 3].map((value) => JSON.stringify({ value, timestamp: startMs + value })).join('\n');
  for (const partition of [0, 1]) await produce(`logs --input json -p ${partition}`, records);
  expect(await lines(`consume logs --from ${startMs + 3}`)).toEqual(['3', '3']);
  expect(await flotilla('topics trim logs --all --dry-run')).toContain('8 records of logs would be deleted');
  await expect(flotilla('topics trim logs')).rejects.toThrow('specify --all');
  await expect(flotilla('topics trim logs --before-offset 1')).rejects.toThrow('requires --partition');
  await expect(flotilla('topics trim logs --before-offset 5 -p 1')).rejects.toThrow('ends at offset 4');
  expect(await flotilla('topics trim logs --before-offset 3 -p 1')).toContain('Deleted 3 records');
  expect(await flotilla(`topics trim logs --before ${startMs + 2}`)).toContain('Deleted 2 records');
  expect(await flotilla('topics describe logs')).toMatch(/START +END\n.* 2 +4\n.* 3 +4\n$/);
  expect(JSON.parse(await flotilla('topics trim logs --all --json'))).toMatchObject({ records: 3, isDone: true });
  expect(await lines('consume logs')).toEqual([]);
});

test('a group commits only what standard output has taken, and resumes there', async () => {
  for (const topic of ['left', 'right']) await flotilla(`topics create ${topic} --partitions 1`);
  await produce('left', 'a\nb\nc');
  await produce('right', 'd');
  expect(await lines('consume left --group shell --limit 2')).toEqual(['a', 'b']);
  const closed = flotilla('consume left right --group shell');
  vi.mocked(process.stdout.write).mockImplementation((_text, done?: unknown) => {
    (done as (error: Error) => void)(new Error('EPIPE'));
    return true;
  });
  await closed;
  expect((await lines('consume left right --group shell')).sort()).toEqual(['c', 'd']);
  expect(await lines('consume left right --group shell')).toEqual([]);
  expect((await describeGroup(client, 'shell')).state).toBe('Empty');
  expect(await lines('consume left --group late --from latest')).toEqual([]);
  await produce('left', 'e');
  expect(await lines('consume left --group late')).toEqual(['e']);
  await commitOffsets(client, 'late', [{ topic: 'left', partition: 0, offset: 99 }]);
  expect(await runFlotilla({ bootstrap: cluster.brokers }, 'consume', 'left', '--group', 'late')).toEqual({
    output: '',
    code: 1,
  });
});

test('a member shares its partitions with kafkajs, and takes them back', async () => {
  await flotilla('topics create shared --partitions 2');
  const producer = await Producer.open(client, 'shared');
  const send = (round: string) =>
    producer.send(
      [0, 1].map((partition) => ({ partition, value: Buffer.from(round + partition), timestamp: Date.now() })),
    );
  const untilCommitted = (offset: number) =>
    until(async () => (await committedOffsets(client, 'mixed')).filter((each) => each.offset === offset).length === 2);
  await send('a');
  const ours = lines('consume shared --group mixed --follow --limit 5');
  const theirs: string[] = [];
  const consumer = kafka.consumer({ groupId: 'mixed', maxWaitTimeInMs: 50 });
  await consumer.subscribe({ topic: 'shared', fromBeginning: true });
  await untilCommitted(1);
  await consumer.run({ eachMessage: async ({ message }) => void theirs.push(`${message.value}`) });
  await send('b');
  await untilCommitted(2);
  await consumer.disconnect();
  await send('c');
  expect([...(await ours), ...theirs].sort()).toEqual(['a0', 'a1', 'b0', 'b1', 'c0', 'c1']);
});

test('consuming with the name of a share group says that it is one', async () => {
  await flotilla('topics create mails --partitions 1');
  const worker = await startWorker({ brokers: cluster.brokers, topic: 'mails', group: 'mailer' }, async () => {});
  onTestFinished(() => worker.stop());
  await expect(flotilla('consume mails --group mailer')).rejects.toThrow('it is a share group');
});

test('a reader reports deleted offsets, and stops at the end of the partition', async () => {
  await flotilla('topics create trimmed --partitions 1');
  await produce('trimmed', 'a\nb\nc\n');
  const admin = kafka.admin();
  onTestFinished(() => admin.disconnect());
  await admin.fetchTopicOffsets('trimmed');
  await admin.deleteTopicRecords({ topic: 'trimmed', partitions: [{ partition: 0, offset: '2' }] });
  const pieces: Piece[] = [];
  for await (const piece of readPartitions(client, [{ topic: 'trimmed', partition: 0, from: 0, to: 9 }])) {
    pieces.push(piece);
  }
  expect(pieces).toMatchObject([{ problem: 'Offsets 0 to 1 of trimmed-0 were deleted' }, { records: [{ offset: 2 }] }]);

  // A group does not commit past offsets that it could not print.
  onTestFinished(() => {
    process.exitCode = undefined;
  });
  const printer = new RecordPrinter(client, { topics: ['trimmed'], isolation: 'read_committed' });
  const tracker = { revoked: new AbortController().signal, advance: vi.fn() };
  expect(await printer.print([{ topic: 'trimmed', partition: 0, from: 0, to: 3 }], tracker)).toBe(false);
  expect([process.exitCode, tracker.advance.mock.lastCall]).toMatchObject([1, [{ offset: 0 }]]);
});

test('a reset is a dry run by default, waits for members to leave, and rejects an outdated plan', async () => {
  await flotilla('topics create jobs --partitions 1');
  await produce('jobs', numbers(10).join('\n'));
  const jobs = { topic: 'jobs', partition: 0 };
  const position = async () => (await committedOffsets(client, 'workers'))[0]?.offset;
  await expect(flotilla('groups reset workers --to latest')).rejects.toThrow('has no committed offsets');
  await flotilla('groups reset workers --topic jobs --to-offset 4 --execute');
  expect(await flotilla('groups reset workers --shift-by -100')).toContain('would read 4 records again. Add --execute');
  expect(await position()).toBe(4);

  const consumer = kafka.consumer({ groupId: 'workers', maxWaitTimeInMs: 50 });
  await consumer.subscribe({ topic: 'jobs' });
  await consumer.run({ autoCommit: false, eachMessage: async () => {} });
  expect((await describeGroup(client, 'workers')).members).toMatchObject([{ partitions: [jobs] }]);
  await expect(flotilla('groups reset workers --shift-by 1 --execute')).rejects.toThrow('has members');
  const plan = await planReset(client, 'workers', { target: { kind: 'shift', by: 1 } });
  expect(plan).toMatchObject({ members: 1, skipped: 1, repeated: 0 });
  await Promise.all([applyReset(client, plan, { waitMs: 60_000 }), consumer.disconnect()]);
  expect(await position()).toBe(5);

  await commitOffsets(client, 'workers', [{ ...jobs, offset: 9 }]);
  await expect(applyReset(client, plan)).rejects.toThrow('has committed another offset in jobs-0 since the dry run');
  expect(await position()).toBe(9);
});

test('a dry run says what a default or compaction would delete', async () => {
  await flotilla('topics create inheriting --partitions 1');
  const producer = await Producer.open(client, 'inheriting');
  await producer.send([{ key: null, value: Buffer.from('old'), timestamp: Date.now() - 3 * 86_400_000 }]);
  expect(await flotilla('configs set --cluster log.retention.ms=2d --dry-run')).toMatch(
    /172800000 \(2d\).*would delete up to \d+ record/s,
  );
  expect(await flotilla('configs set --topic inheriting cleanup.policy=compact --dry-run')).toContain(
    'Compaction would',
  );
  await expect(flotilla('configs set --topic inheriting retention.ms=1w')).rejects.toThrow('90s, 15m');
});

test('configs are validated in a dry run, set and reset', async () => {
  await flotilla('topics create tuned --partitions 1');
  const retention = async () => JSON.parse(await flotilla('configs describe --topic tuned retention.ms --json'))[0];
  expect(await flotilla('configs set --topic tuned retention.ms=5000 --dry-run')).toContain('Nothing was changed');
  expect(await retention()).toMatchObject({ source: 'default' });
  await flotilla('configs set --topic tuned retention.ms=5000');
  expect(await retention()).toMatchObject({ source: 'topic', value: '5000' });
  await flotilla('configs set --cluster log.retention.ms=86400000');
  await flotilla('configs reset --topic tuned retention.ms');
  expect(await retention()).toMatchObject({ source: 'cluster', value: '86400000' });
  expect(await flotilla('configs describe --broker 2')).toMatch(/node\.id +file +2/);
  await expect(flotilla('configs set --topic tuned retention.ms=soon --dry-run')).rejects.toThrow('retention.ms');
  await expect(flotilla('configs describe --broker 9')).rejects.toThrow('Broker 9 is not running');
  await expect(flotilla('configs describe')).rejects.toThrow(
    'Specify exactly one of --topic, --group, --broker and --cluster',
  );
});

test('commands, options, choices and the names in a cluster are completed', async () => {
  await flotilla('topics create zebra --partitions 1');
  const complete = async (line: string) => {
    const words = line.replace('HERE', `--bootstrap-server=${cluster.brokers[0]}`).split(' ');
    const found = await completeWords(
      createProgram(() => {}),
      words,
    );
    return found === 'files' ? found : found.map(({ word }) => word).join(' ');
  };
  expect(await complete('groups res')).toBe('resume reset reset-offsets resend');
  expect(await complete('consume zebra --f')).toBe('--from --follow');
  expect(await complete('groups reset a --to=e')).toBe('--to=earliest');
  expect(await complete('consume --command-config ')).toBe('files');
  expect(await complete('__')).toBe('');
  // Completion waits only one second for the cluster.
  await until(async () => (await complete('consume HERE -f z')) === 'zebra');
  await until(async () => (await complete('configs set HERE --topic zebra retention.m')) === 'retention.ms=');
});

test('records arrive once and in order while responses are lost and each broker stops in turn', async () => {
  await flotilla('topics create moving --partitions 3');
  const askOnce = client.askOnce.bind(client);
  let answers = 0;
  vi.spyOn(client, 'askOnce').mockImplementation(async (endpoint, question, timeoutMs) => {
    const answer = await askOnce(endpoint, question, timeoutMs);
    if (question.api.key === produceApi.key && ++answers % 3 === 0) throw new Error('The answer is lost');
    return answer;
  });
  const producer = await Producer.open(client, 'moving');
  const ranges = [0, 1, 2].map((partition) => ({ topic: 'moving', partition, from: 0 }));
  const read: unknown[][] = [[], [], []];
  const stop = new AbortController();
  const reading = (async () => {
    for await (const { partition, records } of readPartitions(client, ranges, { signal: stop.signal })) {
      read[partition]!.push(...records.map(({ value }) => textOf(value!)));
    }
  })();
  let sent = 0;
  const send = () => {
    const value = Buffer.from(`${sent++}`);
    return producer.send(ranges.map(({ partition }) => ({ partition, value, timestamp: Date.now() })));
  };
  for (const id of [1, 2, 3]) {
    await Promise.all([send(), send(), cluster.kill(id)]);
    await send();
    await cluster.restart(id);
  }
  await until(() => read.every((values) => values.length >= sent));
  stop.abort();
  await reading;
  expect(read).toEqual(ranges.map(() => numbers(sent)));
});
