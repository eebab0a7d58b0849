import { describe, expect, it } from 'vitest';
import type { FetchRequest } from '../../kafka-protocol/messages/fetch.ts';
import type { ProduceRequest } from '../../kafka-protocol/messages/produce.ts';
import { brokerId } from '../../std/brands.ts';
import { MetadataRefreshTrigger, strandedKeys } from './metadata-refresh-trigger.ts';

const FETCH = { topics: [{ topic: 'orders', partitions: [{ partition: 3 }] }] } as unknown as FetchRequest;
const produceOf = (transactionalId: string | null): ProduceRequest => ({
  transactionalId,
  acks: -1,
  timeoutMs: 1,
  topicData: [
    {
      name: 'orders',
      topicId: '',
      partitionData: [{ index: 3, records: null, jobIds: new Uint8Array(0), partitionCount: -1, mirrorOf: '' }],
    },
  ],
});
const openedAt = (openedMs: number) => ({ openedMs, apiVersionsVersion: undefined });

function brokerLostAt(lostMs: number) {
  let nowMs = lostMs;
  const prompts = new MetadataRefreshTrigger({ monotonicMs: () => nowMs, wallMs: () => 0 });
  const lose = (broker = 1) => {
    prompts.brokerLost(brokerId(broker));
  };
  const strand = (...topicNames: string[]) => {
    nowMs++;
    prompts.setStranded(strandedKeys([{ clientHost: '/10.0.0.1', clientId: 'shop', topicNames }]));
  };
  const member = { connection: openedAt(0), clientHost: '10.0.0.1', clientId: 'shop' };
  const fetch = (sender = {}) =>
    prompts.forFetch(FETCH, { ...member, ...sender })?.responses[0]?.partitions[0]?.errorCode ?? 0;
  return { prompts, lose, strand, fetch };
}

describe('after the loss of a broker', () => {
  it('a consumer is prompted once each time that it loses its coordinator', () => {
    const { strand, fetch } = brokerLostAt(1_000);
    const codes = [['orders'], ['orders'], [], ['orders']].map((topics) => {
      strand(...topics);
      return fetch();
    });
    expect(codes).toEqual([6, 0, 0, 6]);
  });

  it('a consumer with another address, client id or topic is not prompted', () => {
    const { lose, strand, fetch } = brokerLostAt(1_000);
    lose();
    strand('clicks');
    expect(fetch()).toBe(0);
    strand('clicks', 'orders');
    expect([fetch({ clientHost: '10.0.0.2' }), fetch({ clientId: 'mail' }), fetch()]).toEqual([0, 0, 6]);
  });

  it('a producer is prompted again for another broker, but not for one that comes and goes', () => {
    const { prompts, lose, strand } = brokerLostAt(1_000);
    const connection = openedAt(0);
    const prompted = [1, 1, 2].map((broker) => {
      strand();
      lose(broker);
      return prompts.forProduce(produceOf('billing'), connection) !== undefined;
    });
    expect(prompted).toEqual([true, false, true]);
  });

  it('only transactional producers that were already connected are prompted, once', () => {
    const { prompts, lose } = brokerLostAt(1_000);
    const [old, young] = [openedAt(0), openedAt(1_001)];
    expect(prompts.forProduce(produceOf('billing'), old)).toBeUndefined();
    lose();
    expect(prompts.forProduce(produceOf(null), old)).toBeUndefined();
    expect(prompts.forProduce(produceOf('billing'), young)).toBeUndefined();
    expect(prompts.forProduce(produceOf('billing'), old)?.responses[0]?.partitionResponses).toMatchObject([
      { errorCode: 6 },
    ]);
    expect(prompts.forProduce(produceOf('billing'), old)).toBeUndefined();
  });
});
