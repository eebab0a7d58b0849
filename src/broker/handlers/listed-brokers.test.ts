import { beforeEach, describe, expect, test } from 'vitest';
import { FakeBroker } from '../../../test/fakes/fake-broker.ts';
import { TOOL_CLIENT_ID } from '../../admin-api/tool-client-id.ts';
import { describeClusterHandler } from './describe-cluster.ts';
import { metadataHandler } from './metadata.ts';

const ALL = { brokers: [{ host: 'host1' }, { host: 'host2' }, { host: 'host3' }], controllerId: 1 };

let broker: FakeBroker;
beforeEach(() => {
  broker = new FakeBroker();
  for (const id of [2, 3]) broker.setLive(id, false);
});

describe.each([
  ['Metadata', metadataHandler, { topics: null }],
  ['DescribeCluster', describeClusterHandler, { endpointType: 1 }],
])('%s at an isolated broker', (_, handler, request) => {
  function ask(sender: { listener?: string; clientId?: string }): { response: unknown; isClosed: boolean } {
    const context = { ...broker.context(1), ...sender };
    return { response: handler(broker.services).handle(request, context), isClosed: context.closedFor.length > 0 };
  }

  test('lists all registered brokers', () => {
    expect(ask({}).response).toMatchObject(ALL);
  });

  test('lists them on another listener if it has learned their addresses', () => {
    broker.services.cluster.routes.clientAddressesOf = () => [{ name: 'OUTSIDE', host: 'outside', port: 1 }];
    expect(ask({ listener: 'OUTSIDE' }).response).toMatchObject(ALL);
  });

  test('closes the connection rather than give out the addresses of the wrong listener', () => {
    expect(ask({ listener: 'OUTSIDE' })).toEqual({ response: undefined, isClosed: true });
  });

  test('tells the command line which brokers are online, on any listener', () => {
    expect(ask({ listener: 'OUTSIDE', clientId: TOOL_CLIENT_ID }).response).toMatchObject({
      brokers: [{ host: 'host1' }],
    });
  });
});

test('DescribeCluster lists an unreachable broker once if fenced brokers are included', () => {
  const request = { endpointType: 1, includeFencedBrokers: true };
  expect(describeClusterHandler(broker.services).handle(request, broker.context(2))).toMatchObject({
    brokers: [{ brokerId: 1 }, { brokerId: 2, isFenced: true }, { brokerId: 3, isFenced: true }],
  });
});
