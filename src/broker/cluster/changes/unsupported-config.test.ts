import { describe, expect, test } from 'vitest';
import { FLOOR_LEVEL, HIGHEST_FEATURE_LEVEL, LEVEL } from '../../../std/feature-level.ts';
import type { MetadataState } from '../metadata/metadata-state.ts';
import { unsupportedConfig } from './unsupported-config.ts';

interface Given {
  readonly featureLevel?: number;
  readonly hasBucket?: boolean;
  readonly file?: Record<string, string>;
  readonly topic?: string;
}

const map = (configs: Record<string, string>) => new Map(Object.entries(configs));

/** The error for changing a topic's configs from `before` to `after`, or ''. */
function refusal(after: Record<string, string>, before?: Record<string, string>, given: Given = {}): string {
  const { featureLevel = HIGHEST_FEATURE_LEVEL, hasBucket = true, file = {}, topic = 'orders' } = given;
  const topics = new Map([['clicks', { name: 'clicks', configs: map({ 'iceberg.enable': 'true' }) }]]);
  const context = {
    state: { featureLevel, brokerConfigs: new Map(), topics } as unknown as MetadataState,
    hasLake: true,
    hasBucket,
    defaults: { partitionCount: 1, replicationFactor: 1, fileValues: map(file) },
  };
  const changed = { name: topic, ...(before === undefined ? {} : { configs: map(before) }) };
  return unsupportedConfig(context, changed, map(after))?.errorMessage ?? '';
}

const TIERED = { 'remote.storage.enable': 'true' };

describe('a tiered topic', () => {
  test('needs a bucket, and must not be internal', () => {
    expect(refusal(TIERED)).toBe('');
    expect(refusal(TIERED, {}, { hasBucket: false })).toContain('set remote.storage.url in the properties of all');
    expect(refusal(TIERED, undefined, { topic: '__consumer_offsets' })).toContain('not supported for internal topics');
    // Other configs can still be changed without a bucket.
    expect(refusal({ ...TIERED, 'segment.ms': '9' }, TIERED, { hasBucket: false })).toBe('');
  });

  test('cannot have a local retention above its total retention, including broker defaults', () => {
    const retention = { ...TIERED, 'retention.ms': '1000', 'retention.bytes': '500' };
    for (const [configs, message] of [
      [{ 'local.retention.ms': '1001' }, 'local.retention.ms: Value must not be more than retention.ms property value'],
      [{ 'local.retention.ms': '-1' }, 'Value must not be -1 as retention.ms value is set as 1000'],
      [{ 'local.retention.bytes': '501' }, 'Value must not be more than retention.bytes property value: 500'],
      [{ 'local.retention.ms': '1000', 'local.retention.bytes': '-2' }, ''],
      [{ 'retention.ms': '-1', 'local.retention.ms': '-1' }, ''],
    ] as const) {
      const said = refusal({ ...retention, ...configs });
      if (message === '') expect(said).toBe('');
      else expect(said).toContain(message);
    }
    const file = { 'log.local.retention.ms': '5000' };
    expect(refusal(retention, {}, { file })).toContain('Invalid value 5000 for configuration local.retention.ms');
    expect(refusal({ 'retention.ms': '1000' }, {}, { file })).toBe('');
  });

  test('can be disabled only by deleting its remote data, or made read-only', () => {
    const readOnly = { ...TIERED, 'remote.log.copy.disable': 'true' };
    const message = 'It is invalid to disable remote storage without deleting remote data';
    expect(refusal({ 'remote.storage.enable': 'false' }, TIERED)).toContain(message);
    expect(refusal({}, TIERED)).toContain(message);
    expect(refusal({ 'remote.log.delete.on.disable': 'true' }, TIERED)).toBe('');
    expect(refusal({}, {})).toBe('');
    expect(refusal(readOnly, TIERED)).toBe('');
    expect(refusal({ ...readOnly, 'local.retention.ms': '5' }, TIERED)).toContain('must be set to the identical value');
  });
});

test('a value that the latest release does not know waits for its feature level', () => {
  const configs = { 'delayed.delivery.enable': 'auto' };
  expect(refusal(configs, {}, { featureLevel: FLOOR_LEVEL })).toContain(`needs feature level ${LEVEL.keptJobs}`);
  expect(refusal(configs)).toBe('');
});

test('a topic that the brokers compact by default is tiered only with a policy of its own', () => {
  const given = { file: { 'log.cleanup.policy': 'compact' } };
  expect(refusal(TIERED, undefined, given)).toContain('unsupported for the compacted topics');
  expect(refusal({ ...TIERED, 'cleanup.policy': 'delete' }, undefined, given)).toBe('');
  expect(refusal({ ...TIERED, 'segment.ms': '9' }, TIERED, given)).toBe('');
});

describe('an exported topic', () => {
  const JSON_TABLE = { 'iceberg.enable': 'true', 'iceberg.mode': 'json' };

  test.each([
    [{ 'iceberg.mode': 'raw', 'iceberg.columns': 'a long' }, 'set iceberg.mode=json'],
    [{ 'iceberg.columns': 'at date', 'iceberg.partition.spec': 'hour(at)' }, 'whose type is date'],
    [{ 'iceberg.table': 'clicks' }, 'Topic clicks is exported to kafka.clicks'],
    [{ 'iceberg.table': 'kafka.clicks.v2' }, 'cannot use kafka.clicks.v2'],
  ])('cannot have %o', (configs, message) => {
    expect(refusal({ ...JSON_TABLE, ...configs }, JSON_TABLE)).toContain(message);
  });
});

describe('a topic with delayed delivery', () => {
  const DELAYED = { 'delayed.delivery.enable': 'true' };
  const given = { featureLevel: FLOOR_LEVEL };

  test('keeps the config for good', () => {
    expect(refusal(DELAYED, {}, given)).toBe('');
    expect(refusal({}, DELAYED, given)).toContain('must stay true');
    expect(refusal({ 'delayed.delivery.enable': 'false' }, DELAYED, given)).toContain('must stay true');
  });

  test('is never compacted, and does not silently lose an inherited policy', () => {
    const compacting = { ...given, file: { 'log.cleanup.policy': 'compact' } };
    expect(refusal({ ...DELAYED, 'cleanup.policy': 'compact' }, DELAYED, given)).toContain('cleanup.policy=delete');
    expect(refusal(DELAYED, {}, compacting)).toContain('cleanup.policy=delete');
    expect(refusal({ ...DELAYED, 'cleanup.policy': 'delete' }, {}, compacting)).toBe('');
    expect(refusal(DELAYED, undefined, compacting)).toBe('');
  });
});
