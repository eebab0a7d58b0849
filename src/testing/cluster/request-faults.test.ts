import { expect, test } from 'vitest';
import { FakeBroker } from '../../../test/fakes/fake-broker.ts';
import { basicHandlers } from '../../../test/fakes/kafka-handlers.ts';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { produceApi } from '../../kafka-protocol/messages/produce.ts';
import { RequestFaults } from './request-faults.ts';

test('a fault for a topic hits a Produce request that names it by its id', async () => {
  const broker = new FakeBroker();
  const { topicId } = broker.addTopic('orders', [1]);
  const faults = new RequestFaults((_, id) => broker.services.cluster.image.topicById(id ?? '')?.name);
  faults.add({ api: 'Produce', topic: 'orders' }, ErrorCode.NOT_ENOUGH_REPLICAS, () => undefined);
  const topicData = [{ name: '', topicId, partitionData: [{ index: 0, records: null }] }];
  const request = { transactionalId: null, acks: -1, timeoutMs: 100, topicData };
  expect(
    await faults.handle(basicHandlers(broker).find(produceApi.key, 13)!, request, broker.context(13)),
  ).toMatchObject({
    responses: [{ topicId, partitionResponses: [{ errorCode: ErrorCode.NOT_ENOUGH_REPLICAS }] }],
  });
});
