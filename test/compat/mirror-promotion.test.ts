/** Moving groups and producers to the target of a mirror. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { commitOffsets, committedOffsets } from '../../src/client/admin/group-positions.ts';
import { readGroupState, setGroupState, storeGroupOffsets } from '../../src/client/mirror/group-offsets.ts';
import { MirrorPair, type Side, SOON } from '../support/mirror-pair.ts';
import { connected } from '../support/testing-package.ts';

let pair: MirrorPair;
let source: Side;
let target: Side;

beforeAll(async () => {
  pair = await MirrorPair.start(1);
  ({ source, target } = pair);
});
afterAll(() => pair.close());

const commit = (side: Side, group: string, topic: string, offset: number) =>
  commitOffsets(side.client(), group, [{ topic, partition: 0, offset }]);
const offsetsOf = async (group: string) => (await committedOffsets(target.client(), group)).map(({ offset }) => offset);

test('a lagging group that starts too early waits, and then goes on where it was', async () => {
  await source.send('orders', ['a', 'b', 'c', 'd']);
  await commit(source, 'billing', 'orders', 1);
  pair.mirror('orders');
  await pair.untilFollowed('billing');
  const { seen, stop } = await target.consume('orders', 'billing');
  await commit(source, 'billing', 'orders', 2);
  expect(await target.flotilla('mirror promote --group billing')).toContain('promoted with 1 offset');
  await expect.poll(() => seen, SOON).toEqual(['c', 'd']);
  await expect.poll(() => offsetsOf('billing'), SOON).toEqual([4]);
  await stop();

  const stale = [{ topic: 'orders', partition: 0, offset: 0, metadata: '' }];
  await expect(storeGroupOffsets(target.client(), 'billing', 'following', stale)).rejects.toThrow('POLICY_VIOLATION');
  await expect(setGroupState(target.client(), 'billing', 'following')).rejects.toThrow('cannot go back');
  expect(await target.flotilla('mirror promote --group billing')).toContain('unchanged');
  expect(await offsetsOf('billing')).toEqual([4]);
});

test('a partition without a commit starts where the mirror first saw the group', async () => {
  await source.send('refunds', ['old']);
  const before = await source.consume('refunds', 'support', false);
  await before.joined;
  pair.mirror('refunds');
  await expect.poll(() => offsetsOf('support'), SOON).toEqual([1]);
  await expect(target.flotilla('mirror promote --group support --wait 0s')).rejects.toThrow('has 1 member');
  await before.stop();
  await source.send('refunds', ['new']);
  expect(await target.flotilla('mirror promote --group support')).toContain('no commit on the source');
  const { seen } = await target.consume('refunds', 'support', false);
  await expect.poll(() => seen, SOON).toEqual(['new']);
});

test('a group is not promoted ahead of its records, or without its other topics', async () => {
  for (const topic of ['carts', 'elsewhere']) await source.send(topic, ['a']);
  const stop = pair.mirror('carts');
  await pair.untilCopied('carts');
  await stop();
  await source.send('carts', ['b']);
  for (const [topic, offset] of [
    ['carts', 2],
    ['elsewhere', 1],
  ] as const)
    await commit(source, 'nightly', topic, offset);
  const promote = (more = '') => target.flotilla(`mirror promote --group nightly --wait 0s${more}`);
  await expect(promote()).rejects.toThrow('not mirrored: elsewhere');
  await expect(promote(' --ignore-other-topics')).rejects.toThrow('at offset 2 of carts-0, and the copy at 1');
  await expect(target.flotilla('mirror promote --group nigthly')).rejects.toThrow('no offsets of group nigthly');
});

test('a group that has run on the target is left alone', async () => {
  await source.send('stock', ['a']);
  await target.send('own', ['a']);
  await commit(source, 'both', 'stock', 1);
  await commit(target, 'both', 'own', 0);
  pair.mirror('stock');
  await expect
    .poll(async () => (await pair.status()).groups, SOON)
    .toContainEqual(expect.objectContaining({ group: 'both', state: 'rejected' }));
  await commit(target, 'both', 'own', 1);
  expect(await offsetsOf('both')).toEqual([1]);
});

test('a topic is promoted only when it has everything, and late records are reported and copied once', async () => {
  await source.send('pay', ['a']);
  const stop = pair.mirror('pay');
  await pair.untilCopied('pay');
  const transaction = await (
    await connected(source.kafka.producer({ transactionalId: 'till', maxInFlightRequests: 1 }))
  ).transaction();
  await transaction.send({ topic: 'pay', messages: [{ value: 'open' }] });
  await expect(target.flotilla('mirror promote pay --wait 0s')).rejects.toThrow('open transaction in pay-0');
  await stop();
  await transaction.abort();
  await expect
    .poll(() => target.flotilla('mirror promote pay --wait 0s').catch(String), SOON)
    .toContain('lacks 2 offsets');
  pair.mirror('pay');
  expect(await target.flotilla('mirror promote pay')).toContain('is promoted');
  await target.send('pay', ['b']);

  await source.send('pay', ['late', 'later']);
  await expect.poll(() => target.flotilla('doctor --json'), SOON).toContain('flotilla mirror copy-late pay');
  expect([...(await target.cluster.metric(1, 'mirror_late_records')).values()]).toEqual([2]);
  expect(await target.flotilla('mirror copy-late pay')).toContain('2 late records');
  // As after a crash before the progress was stored.
  await target.flotilla('topics alter pay mirror.late.offsets=3');
  expect(await target.flotilla('mirror copy-late pay')).toContain('0 late records');
  expect((await target.records('pay')).map(({ offset, value }) => `${offset} ${value}`)).toEqual([
    '0 a',
    '3 b',
    '4 late',
    '5 later',
  ]);
  await expect.poll(() => pair.topicStatus('pay'), SOON).toMatchObject({ state: 'promoted', lag: 0, problem: null });
});

test('a forced promotion says what is missing, and its group skips no new record', async () => {
  await source.send('mail', ['a']);
  const stop = pair.mirror('mail');
  await pair.untilCopied('mail');
  await commit(source, 'mailer', 'mail', 3);
  await expect.poll(() => offsetsOf('mailer'), SOON).toEqual([3]);
  await stop();
  await source.send('mail', ['b', 'c']);
  expect(await target.flotilla('mirror promote mail --group mailer --force')).toMatch(
    /mail-0 {2}1\n.*starts at 1, where the copy ends/s,
  );
  await target.send('mail', ['new']);
  const { seen } = await target.consume('mail', 'mailer');
  await expect.poll(() => seen, SOON).toEqual(['new']);
});

test('groups are held up before their topic arrives, and several are promoted at once', async () => {
  await source.flotilla('topics create early');
  await source.send('early', ['a', 'b']);
  for (const group of ['first', 'second']) await commit(source, group, 'early', 1);
  const schemas = Promise.withResolvers<string[]>();
  pair.mirror('early', false, { copySchemas: () => schemas.promise });
  const client = target.client();
  for (const group of ['first', 'second'])
    await expect.poll(() => readGroupState(client, group), SOON).toBe('following');
  expect(await target.flotilla('topics list')).not.toContain('early');
  schemas.resolve([]);
  await pair.untilCopied('early');
  expect(await target.flotilla('mirror promote --group first --group second')).toMatch(
    /first is promoted.*second is promoted/s,
  );
});

test('schemas that cannot be copied show in the status, and block a promotion', async () => {
  await source.flotilla('topics create typed');
  const stop = pair.mirror('typed', false, {
    copySchemas: () => Promise.reject(new Error('Id 10 means another schema')),
  });
  await expect.poll(async () => (await pair.topicStatus('typed'))?.problem?.cause, SOON).toContain('Id 10');
  await expect(target.flotilla('mirror promote typed')).rejects.toThrow('Id 10');
  await stop();
  pair.mirror('typed');
  await expect.poll(() => target.flotilla('mirror promote typed').catch(String), SOON).toContain('is promoted');
});
