import { describe, expect, test } from 'vitest';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { BATCH_BYTES_MAX } from '../../std/size-limits.ts';
import { CLUSTER_CONFIGS, changeBrokerConfigs, changeTopicConfigs } from './config-change.ts';
import { withoutEffect } from './config-effects.ts';
import { parseBrokerConfig } from './parse-broker-config.ts';
import { CONFIG_SOURCE, resolveTopicSettings, TOPIC_CONFIGS, topicConfigCandidates } from './topic-config.ts';

const brokerConfig = (lines = '') =>
  parseBrokerConfig(`node.id=1\ncontroller.quorum.voters=1@127.0.0.1:9192\nlog.dirs=/d\n${lines}`).config;
const NONE = new Map<string, never>();
const map = (entries: Record<string, string>) => new Map(Object.entries(entries));

const [INT, LONG] = [`${2 ** 31 - 1}`, `${2n ** 63n - 1n}`];
/** Every key of `LogConfig.configKeys()` in Kafka 4.4.0, with its valid values or the bounds of its range. */
const KAFKA_VALUES = `
  cleanup.policy delete compact compact,delete delete,delete ""
  compression.gzip.level -1 1 9
  compression.lz4.level 1 17
  compression.type uncompressed zstd lz4 snappy gzip producer
  compression.zstd.level -131072 22
  delete.retention.ms 0 ${LONG}
  errors.deadletterqueue.group.enable true false
  file.delete.delay.ms 0 ${LONG}
  flush.messages 1 ${LONG}
  flush.ms 0 ${LONG}
  follower.replication.throttled.replicas "" * 0:1,1:2
  index.interval.bytes 0 ${INT}
  internal.segment.bytes -2147483648 ${INT}
  leader.replication.throttled.replicas "" * 0:1,1:2
  local.retention.bytes -2 ${LONG}
  local.retention.ms -2 ${LONG}
  max.compaction.lag.ms 1 ${LONG}
  max.decompressed.message.bytes 1 2147483639
  max.message.bytes 0 ${INT}
  message.timestamp.after.max.ms 0 ${LONG}
  message.timestamp.before.max.ms 0 ${LONG}
  message.timestamp.type CreateTime LogAppendTime
  min.cleanable.dirty.ratio 0 1
  min.compaction.lag.ms 0 ${LONG}
  min.insync.replicas 1 ${INT}
  preallocate true false
  remote.copy.lag.bytes -1 ${LONG}
  remote.copy.lag.ms -1 ${LONG}
  remote.log.copy.disable true false
  remote.log.delete.on.disable true false
  remote.storage.enable true false
  retention.bytes -9223372036854775808 ${LONG}
  retention.ms -1 ${LONG}
  segment.bytes 1048576 ${INT}
  segment.index.bytes 4 ${INT}
  segment.jitter.ms 0 ${LONG}
  segment.ms 1 ${LONG}
  unclean.leader.election.enable true false
`
  .trim()
  .split('\n')
  .map(
    (line) =>
      line
        .trim()
        .split(' ')
        .map((word) => word.replace('""', '')) as [string, ...string[]],
  );

describe('resolveTopicSettings()', () => {
  test('keeps everything with an empty cleanup.policy, or a negative retention.bytes', () => {
    const settingsOf = (configs: Record<string, string>) => resolveTopicSettings(map(configs), NONE, brokerConfig());
    const limits = { 'retention.ms': '1', 'retention.bytes': '1' };
    expect(settingsOf({ ...limits, 'cleanup.policy': '' })).toMatchObject({ retentionMs: -1, retentionBytes: -1 });
    expect(settingsOf({ 'retention.bytes': '-5' }).retentionBytes).toBe(-1);
  });

  test('inherits compaction from the broker default, except for tiered topics', () => {
    const file = brokerConfig('log.cleanup.policy=compact,delete\n');
    expect(resolveTopicSettings(NONE, NONE, file).cleanupPolicy).toBe('compact,delete');
    expect(resolveTopicSettings(map({ 'remote.storage.enable': 'true' }), NONE, file).cleanupPolicy).toBe('delete');
  });

  test.each([
    [{}, -1, -1],
    [{ 'retention.unfinished.ms': '2592000000' }, -1, -1],
    [{ 'retention.unfinished.ms': '0' }, 3_600_000, -1],
    [{ 'retention.ms': '5', 'retention.unfinished.ms': '2592000000' }, 2_592_000_005, -1],
    [{ 'retention.ms': '-1', 'retention.bytes': '7' }, -1, 7],
  ])('bounds jobs only by what was chosen for the topic: %j', (configs, retentionMs, retentionBytes) => {
    const file = brokerConfig('log.retention.hours=1\nlog.retention.bytes=100');
    expect(resolveTopicSettings(map(configs), NONE, file).jobBounds).toEqual({ retentionMs, retentionBytes });
  });

  test("has Kafka's defaults", () => {
    expect(resolveTopicSettings(NONE, NONE, brokerConfig())).toEqual({
      cleanupPolicy: 'delete',
      delays: { mode: 'auto', maxMs: 2_592_000_000 },
      jobBounds: { retentionMs: -1, retentionBytes: -1 },
      futureTimestamps: 'auto',
      unfinishedRetentionMs: 0,
      takesDeadLetters: false,
      compaction: {
        dirtyShareMin: 0.5,
        deleteRetentionMs: 86_400_000,
        lagMinMs: 0,
        lagMaxMs: Number.MAX_SAFE_INTEGER,
      },
      retentionMs: 604_800_000,
      retentionBytes: -1,
      segmentBytes: 1_073_741_824,
      segmentMs: 604_800_000,
      indexIntervalBytes: 4096,
      remoteStorage: {
        isEnabled: false,
        isCopyDisabled: false,
        isDeletedOnDisable: false,
        localRetentionMs: -2,
        localRetentionBytes: -2,
      },
      isExported: false,
      icebergExport: {
        decodesKeys: false,
        messageNames: {},
        mode: 'raw',
        declared: [],
        partitionSpec: 'day',
        commitIntervalMs: 10_000,
        isPaused: false,
      },
      maxMessageBytes: 1_048_588,
      timestampType: 'CreateTime',
      timestampBeforeMaxMs: Number.MAX_SAFE_INTEGER,
      timestampAfterMaxMs: Number.MAX_SAFE_INTEGER,
      minInsyncReplicas: 1,
    });
  });

  test('resolves in order: topic, cluster default, file, built-in default', () => {
    const file = brokerConfig('min.insync.replicas=2\nmessage.max.bytes=2000\nlog.segment.bytes=3000\n');
    const dynamic = new Map([['', map({ 'message.max.bytes': '2001', 'log.segment.bytes': '3001' })]]);
    const settings = resolveTopicSettings(map({ 'segment.bytes': '3002' }), dynamic, file);
    expect(settings.minInsyncReplicas).toBe(2);
    expect(settings.maxMessageBytes).toBe(2001);
    expect(settings.segmentBytes).toBe(3002);
  });

  test('takes the finest unit of retention that is set, and keeps "never"', () => {
    const retention = (lines: string) => resolveTopicSettings(NONE, NONE, brokerConfig(lines)).retentionMs;
    expect(retention('log.retention.hours=2\n')).toBe(7_200_000);
    expect(retention('log.retention.hours=2\nlog.retention.minutes=3\n')).toBe(180_000);
    expect(retention('log.retention.hours=2\nlog.retention.minutes=3\nlog.retention.ms=4\n')).toBe(4);
    expect(retention('log.retention.hours=-1\n')).toBe(-1);
  });
});

describe('topicConfigCandidates()', () => {
  test('lists every synonym with its source, the effective one first', () => {
    const layers = {
      topicConfigs: map({ 'retention.ms': '1' }),
      dynamicBrokerConfigs: new Map([['', map({ 'log.retention.ms': '2' })]]),
      brokerConfig: brokerConfig('log.retention.minutes=3\n'),
    };
    expect(topicConfigCandidates('retention.ms', layers)).toEqual([
      { name: 'retention.ms', value: '1', source: CONFIG_SOURCE.topic },
      { name: 'log.retention.ms', value: '2', source: CONFIG_SOURCE.dynamicClusterDefault },
      { name: 'log.retention.minutes', value: '180000', source: CONFIG_SOURCE.brokerFile, isConverted: true },
      { name: 'log.retention.hours', value: '604800000', source: CONFIG_SOURCE.default, isConverted: true },
    ]);
  });

  test('has a valid default for every config', () => {
    const layers = { topicConfigs: NONE, dynamicBrokerConfigs: NONE, brokerConfig: brokerConfig() };
    for (const name of Object.keys(TOPIC_CONFIGS) as (keyof typeof TOPIC_CONFIGS)[]) {
      if (TOPIC_CONFIGS[name].defaultText === null) continue;
      const [effective] = topicConfigCandidates(name, layers);
      expect(() => TOPIC_CONFIGS[name].parse(effective!.value), name).not.toThrow();
    }
  });
});

describe('changeTopicConfigs()', () => {
  const set = (name: string, value: string | null) => [{ name, operation: 'set' as const, value }];

  test('sets, deletes, and leaves the rest', () => {
    const outcome = changeTopicConfigs(map({ 'retention.ms': '1', 'segment.bytes': '100' }), [
      { name: 'retention.ms', operation: 'delete', value: null },
      { name: 'max.message.bytes', operation: 'set', value: '5' },
    ]);
    expect(outcome).toEqual({ kind: 'configs', configs: map({ 'segment.bytes': '100', 'max.message.bytes': '5' }) });
  });

  test.each(KAFKA_VALUES)('accepts the values that Kafka accepts for %s', (name, ...values) => {
    for (const value of values) {
      expect(changeTopicConfigs(NONE, set(name, value))).toEqual({ kind: 'configs', configs: map({ [name]: value }) });
      expect(() => resolveTopicSettings(map({ [name]: value }), NONE, brokerConfig())).not.toThrow();
    }
  });

  test('ignores the deletion of an unknown config, and applies the other operations', () => {
    const operations = [{ name: 'of.kafka.5', operation: 'delete' as const, value: null }, ...set('retention.ms', '1')];
    expect(changeTopicConfigs(NONE, operations)).toEqual({ kind: 'configs', configs: map({ 'retention.ms': '1' }) });
  });

  test('accepts an oversized batch limit and caps it', () => {
    expect(changeBrokerConfigs(NONE, set('message.max.bytes', '100000000')).kind).toBe('configs');
    const settings = resolveTopicSettings(map({ 'max.message.bytes': '100000000' }), NONE, brokerConfig());
    expect(settings.maxMessageBytes).toBe(BATCH_BYTES_MAX);
  });

  test('appends to and subtracts from lists only', () => {
    expect(changeTopicConfigs(NONE, [{ name: 'cleanup.policy', operation: 'append', value: 'delete' }])).toEqual({
      kind: 'configs',
      configs: map({ 'cleanup.policy': 'delete' }),
    });
    expect(changeTopicConfigs(NONE, [{ name: 'cleanup.policy', operation: 'append', value: 'shrink' }])).toEqual({
      kind: 'refused',
      errorCode: ErrorCode.INVALID_CONFIG,
      message: expect.stringContaining('Unknown policy "shrink"'),
    });
    expect(changeTopicConfigs(NONE, [{ name: 'retention.ms', operation: 'append', value: '1' }])).toEqual({
      kind: 'refused',
      errorCode: ErrorCode.INVALID_CONFIG,
      message: 'Config retention.ms is not a list, so it can only be set or deleted',
    });
  });

  test.each([
    [set('cleanup.policy', 'shrink'), /Unknown policy "shrink"/],
    [set('compression.type', 'none'), /Allowed: producer or uncompressed or gzip/],
    [set('compression.gzip.level', '0'), /Level 0 is not valid/],
    [
      set('retention.ms', '-2'),
      /Invalid value -2 for configuration retention.ms: It is too small. Allowed: an integer from -1/,
    ],
    [set('retention.mss', '1'), /Unknown topic config name.*: retention.mss; did you mean retention.ms/],
    [set('segment.jitter.ms', '-1'), /too small/],
    [set('__proto__', '1'), /Unknown topic config name/],
  ])('rejects %j and changes nothing', (operations, message) => {
    expect(changeTopicConfigs(map({ 'segment.bytes': '100' }), operations)).toEqual({
      kind: 'refused',
      errorCode: ErrorCode.INVALID_CONFIG,
      message: expect.stringMatching(message),
    });
  });

  test.each([
    [set('retention.ms', null), /Config retention.ms has no value/],
    [[...set('retention.ms', '1'), ...set('retention.ms', '2')], /Config retention.ms is listed twice/],
    [[...set('retention.ms', '1'), ...set('nonsense', null)], /Config nonsense has no value/],
  ])('rejects %j as an invalid request', (operations, message) => {
    expect(changeTopicConfigs(NONE, operations)).toEqual({
      kind: 'refused',
      errorCode: ErrorCode.INVALID_REQUEST,
      message: expect.stringMatching(message),
    });
  });
});

describe('changeBrokerConfigs()', () => {
  test("stores Kafka's configs without effect, but no limit that it would not enforce", () => {
    const set = (name: string, value: string) => [{ name, value, operation: 'set' } as const];
    const configs = new Map([['num.io.threads', '16']]);
    expect(changeBrokerConfigs(NONE, set('num.io.threads', '16'))).toEqual({ kind: 'configs', configs });
    expect(withoutEffect(CLUSTER_CONFIGS, configs)).toEqual([
      expect.stringContaining('num.io.threads=16 has no effect'),
    ]);
    expect(changeBrokerConfigs(NONE, set('num.io.threads', 'many')).kind).toBe('refused');
    expect(changeBrokerConfigs(NONE, set('max.connections.per.ip', '5')).kind).toBe('refused');
  });

  const change = (name: string, value: string) => changeBrokerConfigs(NONE, [{ name, operation: 'set', value }]);

  test('changes topic defaults', () => {
    expect(change('log.retention.ms', '5')).toEqual({ kind: 'configs', configs: map({ 'log.retention.ms': '5' }) });
  });

  test('rejects static properties', () => {
    expect(change('num.partitions', '5')).toEqual({
      kind: 'refused',
      errorCode: ErrorCode.INVALID_CONFIG,
      message: 'Property num.partitions cannot be changed at run time, only in the properties file of each broker',
    });
  });
});
