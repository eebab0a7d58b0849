/** Brokers forget producers and transactional ids that nobody uses, but none whose transaction is open. */
import { ErrorCode } from '../../../src/kafka-protocol/error-codes.ts';
import { playScenes, type TransactionScene } from './transaction-scene.ts';

const IDLE_MS = 5_000;
const properties = {
  'producer.id.expiration.ms': '1000',
  'log.retention.check.interval.ms': '300',
  'transactional.id.expiration.ms': '1000',
  'transaction.remove.expired.transaction.cleanup.interval.ms': '300',
};

export function idleProducers(seed: number): Promise<void> {
  return playScenes(seed, { idle }, { properties });
}

async function idle(scene: TransactionScene): Promise<void> {
  const finished = await scene.producer({ transactionalId: 'finished' });
  await scene.write(finished, 1);
  await scene.commit(finished);
  const slow = await scene.producer();
  await scene.write(slow, 2);
  await scene.expect('An offset', slow.commitPosition({ groupId: scene.name, offset: 1 }));
  const other = await scene.producer({ transactionalId: 'other' });
  await scene.expect('An offset', other.commitPosition({ groupId: 'other', offset: 1 }));
  await scene.commit(other);
  await scene.pause(IDLE_MS);
  await scene.commit(slow);
  await scene.expectPosition(1);
  await scene.write(finished, 3, ErrorCode.INVALID_PRODUCER_ID_MAPPING);
  await scene.expect('An expired producer', finished.init());
  await scene.write(finished, 4);
  await scene.commit(finished);
  await scene.expectValues([1, 2, 4]);
}
