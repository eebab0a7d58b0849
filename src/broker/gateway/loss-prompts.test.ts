import { describe, expect, it } from 'vitest';
import type { FetchRequest } from '../../kafka-protocol/messages/fetch.ts';
import type { ProduceRequest } from '../../kafka-protocol/messages/produce.ts';
import { LossPrompts } from './loss-prompts.ts';

const FETCH = { topics: [{ topic: 'orders', partitions: [{ partition: 3 }] }] } as unknown as FetchRequest;
const produceOf = (transactionalId: string | null): ProduceRequest => ({
  transactionalId,
  acks: -1,
  timeoutMs: 1,
  topicData: [{ name: 'orders', topicId: '', partitionData: [{ index: 3, records: null }] }],
});
const openedAt = (openedMs: number) => ({ openedMs, apiVersionsVersion: undefined });

function brokerLostAt(lostMs: number) {
  let nowMs = lostMs;
  const prompts = new LossPrompts({ monotonicMs: () => nowMs, wallMs: () => 0 });
  const connection = openedAt(0);
  const lose = () => prompts.brokerLost();
  /** The error codes that a consumer gets for Fetches at these times. */
  const fetchAt = (...times: number[]) =>
    times.map((time) => {
      nowMs = time;
      const prompt = prompts.forFetch(FETCH, connection);
      if (prompt === undefined) prompts.fetched(connection);
      return prompt?.responses[0]?.partitions[0]?.errorCode ?? 0;
    });
  return { prompts, lose, fetchAt };
}

describe('after the loss of a broker', () => {
  it('a consumer that pauses is prompted once, and one that fetches steadily is not', () => {
    const { lose, fetchAt } = brokerLostAt(1_000);
    expect(fetchAt(0, 1_000)).toEqual([0, 0]);
    lose();
    expect(fetchAt(1_100, 1_200, 6_000, 6_010, 12_000)).toEqual([0, 0, 6, 0, 0]);
  });

  it('a consumer from another gateway is prompted, unless the loss is long past', () => {
    const [soon, late] = [brokerLostAt(1_000), brokerLostAt(1_000)];
    soon.lose();
    late.lose();
    expect([soon.fetchAt(4_000, 4_010), late.fetchAt(60_000, 70_000)]).toEqual([
      [6, 0],
      [0, 0],
    ]);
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
