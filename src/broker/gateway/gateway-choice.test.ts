import { describe, expect, it } from 'vitest';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { brokerId } from '../../std/brands.ts';
import { GatewayChoice, type GatewayChoiceOptions } from './gateway-choice.ts';

/** Broker 1 of `registered` brokers. Those in `reaches` are online. */
function brokerOne(reaches: Record<number, number>, { registered = 3, hasController = true } = {}) {
  const time = { nowMs: 0 };
  const live = Object.keys(reaches).map(Number);
  const address = (id: number) => ({ host: `broker-${id}`, port: 9092, rack: null });
  const choice = new GatewayChoice({
    cluster: {
      brokerId: 1,
      controllerId: hasController ? 1 : undefined,
      image: { brokers: new Map(Array.from({ length: registered }, (_, index) => [brokerId(index + 1), {}])) },
      liveBrokers: () => live,
      isDegraded: () => false,
      addressOf: address,
    },
    peers: { reach: reaches[1], reachOf: (id: number) => (id === 1 ? 0 : (reaches[id] ?? 0)) },
    clock: { monotonicMs: () => time.nowMs },
    registeredListener: 'PLAINTEXT',
  } as unknown as GatewayChoiceOptions);
  const describe = (clientId: string, { leaders = [1, -1], listener = 'PLAINTEXT' } = {}) => {
    const partitions = leaders.map((leaderId, partitionIndex) => ({
      errorCode: leaderId === -1 ? ErrorCode.LEADER_NOT_AVAILABLE : ErrorCode.NONE,
      partitionIndex,
      leaderId,
      replicaNodes: [1, 2, 3],
      isrNodes: live,
    }));
    const response = {
      brokers: live.map((nodeId) => ({ nodeId, ...address(nodeId) })),
      topics: [{ errorCode: 0, name: 'orders', partitions }],
    };
    return choice.nameGateway(response, { clientHost: '10.0.0.1', clientId, listener });
  };
  const gatewayOf = (...asked: Parameters<typeof describe>) => describe(...asked)!.topics[0]!.partitions[0]!.leaderId;
  return { choice, time, describe, gatewayOf };
}

const CLIENTS = Array.from({ length: 3_000 }, (_, index) => `service-${index}`);

describe('gateway selection', () => {
  it('names one broker for every partition, even leaderless ones, and keeps the real replicas', () => {
    const { partitions } = brokerOne({ 1: 3, 2: 3, 3: 3 }).describe('app', { leaders: [1, 2, -1] })!.topics[0]!;
    const same = { errorCode: 0, leaderId: partitions[0]!.leaderId, replicaNodes: [1, 2, 3] };
    expect(partitions).toMatchObject([same, same, same]);
  });

  it('spreads clients evenly, and moves only those of a broker that stops', () => {
    const all = brokerOne({ 1: 5, 2: 5, 3: 5, 4: 5, 5: 5 }, { registered: 5 });
    const oneStops = brokerOne({ 1: 5, 2: 5, 3: 0, 4: 5, 5: 5 }, { registered: 5 });
    for (const id of [1, 2, 3, 4, 5]) {
      const clients = CLIENTS.filter((client) => all.gatewayOf(client) === id);
      expect(Math.abs(clients.length - 600)).toBeLessThan(75);
      const next = new Set(clients.map((client) => oneStops.gatewayOf(client)));
      expect([...next].sort()).toEqual(id === 3 ? [1, 2, 4, 5] : [id]);
    }
  });

  it('prefers the broker that reaches both ends of a broken link, and sends waiting clients there', () => {
    const { choice, time, gatewayOf } = brokerOne({ 1: 2, 3: 3 });
    expect(new Set(CLIENTS.map((client) => gatewayOf(client)))).toEqual(new Set([3]));
    choice.review();
    expect(choice.isBetterElsewhere).toBe(false);
    time.nowMs = 1_000;
    choice.review();
    expect(choice.isBetterElsewhere).toBe(true);
  });

  it('never picks an isolated broker, unless it leads all requested partitions', () => {
    const { describe, gatewayOf } = brokerOne({ 1: 1 }, { hasController: false });
    expect([gatewayOf('app'), gatewayOf('app')]).toEqual([2, 3]);
    expect(describe('app')!.brokers.map(({ host }) => host)).toEqual(['broker-1', 'broker-2']);
    expect(describe('app', { listener: 'EXTERNAL' })).toBeUndefined();
    expect(gatewayOf('app', { leaders: [1, 1] })).toBe(1);
  });
});
