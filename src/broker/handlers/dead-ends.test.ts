import { expect, test } from 'vitest';
import { FakeBroker } from '../../../test/fakes/fake-broker.ts';
import { ApiKey } from '../../kafka-protocol/api-keys.ts';
import { TOOL_CLIENT_ID } from '../../kafka-protocol/tool-client-id.ts';
import type { RequestContext } from '../network/dispatch.ts';
import { closeDeadEnd } from './dead-ends.ts';

const KAFKAJS = { apiVersion: 6, connection: { openedMs: 0, apiVersionsVersion: 2 } };

/** Asks once a second, and returns the second in which the connection was closed. */
async function closedAt({ sender = {}, offline = [2, 3], isUnsure = true }) {
  const broker = new FakeBroker();
  for (const id of offline) broker.setLive(id, false);
  const context = { ...broker.context(12), direct: {} as NonNullable<RequestContext['direct']>, ...sender };
  for (let second = 0; second < 10; second++) {
    closeDeadEnd(broker.services, ApiKey.Metadata, context, () => isUnsure);
    if (context.closedFor.length > 0) return second;
    await broker.time.runFor(1_000);
  }
  return undefined;
}

test('a broker in the minority closes a connection after two seconds of failed lookups', async () => {
  expect(await closedAt({})).toBe(2);
});

test.each([
  ['the client is kafkajs', { sender: KAFKAJS }],
  ['the client is the command line', { sender: { clientId: TOOL_CLIENT_ID } }],
  ['the broker reaches a majority', { offline: [3] }],
  ['the lookups succeed', { isUnsure: false }],
])('the connection stays open if %s', async (_, situation) => {
  expect(await closedAt(situation)).toBeUndefined();
});
