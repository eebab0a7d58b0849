import { describe, expect, test } from 'vitest';
import { changeGroupConfigs } from './config-change.ts';
import { consumerGroupTimes } from './group-config.ts';
import { parseBrokerConfig } from './parse-broker-config.ts';

const parse = (...lines: string[]) =>
  parseBrokerConfig(['node.id=1', 'controller.quorum.voters=1@127.0.0.1:9192', 'log.dirs=/d', ...lines].join('\n'));

/** Session timeout, heartbeat interval and assignment interval of group g. */
function times(own: Record<string, string>, file: string[] = [], dynamic: Record<string, string> = {}): number[] {
  const image = {
    groupConfigs: new Map([['g', new Map(Object.entries(own))]]),
    brokerConfigs: new Map([['', new Map(Object.entries(dynamic))]]),
  };
  return Object.values(consumerGroupTimes('g', image, parse(...file).config));
}

describe('the times of a group', () => {
  test("are its own, or else the cluster's, or else the broker's", () => {
    const file = ['group.consumer.session.timeout.ms=50000', 'group.consumer.assignment.interval.ms=7'];
    const dynamic = { 'group.consumer.assignment.interval.ms': '8' };
    expect(times({}, file)).toEqual([50_000, 5000, 7]);
    expect(times({ 'consumer.heartbeat.interval.ms': '6000' }, file, dynamic)).toEqual([50_000, 6000, 8]);
    expect(times({ 'consumer.assignment.interval.ms': '0' }, file, dynamic)).toEqual([50_000, 5000, 0]);
  });

  test('are clamped to bounds that have moved', () => {
    const own = { 'consumer.session.timeout.ms': '90000', 'consumer.heartbeat.interval.ms': '100' };
    expect(times(own)).toEqual([60_000, 5000, 1000]);
  });

  test('never let a session end between two heartbeats', () => {
    const file = ['group.consumer.min.session.timeout.ms=1'];
    expect(times({ 'consumer.session.timeout.ms': '3000' }, file)).toEqual([3000, 1000, 1000]);
  });
});

test.each([
  ['group.consumer.session.timeout.ms=10000', /is below group.consumer.min.session.timeout.ms=45000. It applies/],
  ['group.consumer.heartbeat.interval.ms=20000', /is above group.consumer.max.heartbeat.interval.ms=15000/],
  ['group.consumer.min.assignment.interval.ms=20000', /so no group can set consumer.assignment.interval.ms/],
  ['group.consumer.max.heartbeat.interval.ms=45000\ngroup.consumer.heartbeat.interval.ms=45000', /every 15000 ms/],
  ['group.consumer.assignors=com.example.Custom', /using its default. Property group.consumer.assignors=/],
])('a file that an earlier release started with only causes a warning: %s', (line, warning) => {
  expect(parse(line).warnings).toEqual([expect.stringMatching(warning)]);
});

test.each([
  ['share.auto.offset.reset', ' by_duration:P1DT2H3.5S ', 'by_duration:P1DT2H3.5S'],
  ['share.auto.offset.reset', 'by_duration:PT', 'refused'],
  ['share.auto.offset.reset', 'by_duration:-PT1H', 'refused'],
  ['share.record.lock.duration.ms', '999', 'refused'],
  ['streams.num.standby.replicas', '5', '5'],
  ['consumer.assignor.offload.enable', 'false', 'false'],
  ['share.assignor.offload.enable', 'false', 'false'],
  ['streams.assignor.offload.enable', 'false', 'false'],
  ['streams.acceptable.recovery.lag', '0', '0'],
  ['streams.assignor.name', 'sticky', 'sticky'],
  ['streams.num.warmup.replicas', '0', '0'],
  ['streams.rack.aware.assignment.tags', 'zone,rack', 'zone,rack'],
  ['streams.task.offset.interval.ms', '1', '1'],
  ['consumer.session.timeout', '50000', 'refused'],
  ['constructor', '1', 'refused'],
])('%s=%s is %s', (name, value, expected) => {
  const outcome = changeGroupConfigs(new Map(), [{ name, value, operation: 'set' }]);
  expect(outcome.kind === 'configs' ? outcome.configs.get(name) : outcome.kind).toBe(expected);
});
