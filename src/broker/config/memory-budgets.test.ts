import { expect, it } from 'vitest';
import type { BrokerConfig } from './broker-config.ts';
import { fitToMemory, memoryShortage } from './memory-budgets.ts';
import { parseBrokerConfig } from './parse-broker-config.ts';

const MIB = 2 ** 20;
const FILE = ['node.id=1', 'controller.quorum.voters=1@127.0.0.1:9192', 'log.dirs=/data'];
const HOST = ['broker.host=a', 'brokers.per.host=4'];

const parsed = (...lines: string[]): BrokerConfig => parseBrokerConfig([...FILE, ...lines].join('\n')).config;

it('changes no default from 2 GiB on', () => {
  expect(fitToMemory(parsed(), 2048 * MIB)).toEqual({ ...parsed(), memoryBytes: 2048 * MIB });
});

it('fits into 512 MB, with room for the largest request', () => {
  const config = fitToMemory(parsed('queued.max.request.bytes=-1'), 512e6);
  expect(config['fetch.max.buffered.bytes']).toBeLessThan(40 * MIB);
  expect(config['queued.max.request.bytes']).toBe(config['socket.request.max.bytes']);
  expect(memoryShortage(config)).toBeUndefined();
});

it('keeps a budget that the file sets, and names it if it does not fit', () => {
  const config = fitToMemory(parsed(`fetch.max.buffered.bytes=${256 * MIB}`), 512e6);
  expect(config['fetch.max.buffered.bytes']).toBe(256 * MIB);
  expect(memoryShortage(config)?.remedy).toMatch(/, or lower fetch.max.buffered.bytes$/);
});

it.each([
  [[], 256, 442],
  [HOST, 1400, 1851],
])('with %j and %i MB, asks for %i MB', (lines, limit, needed) => {
  const { problem } = memoryShortage(fitToMemory(parsed(...lines), limit * 1e6))!;
  expect(problem).toContain(`${needed} MB of memory under load, but the limit is ${limit} MB`);
});

it.each([[[]], [HOST], [['log.tail.cache.bytes=900000000']]])('advises a limit that suffices with %j', (lines) => {
  const { remedy } = memoryShortage(fitToMemory(parsed(...lines), 100e6))!;
  const advisedBytes = Number(/\d+/.exec(remedy)) * 1e6;
  expect(memoryShortage(fitToMemory(parsed(...lines), advisedBytes))).toBeUndefined();
});
