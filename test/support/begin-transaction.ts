import kafkajs from 'kafkajs';
import { onTestFinished } from 'vitest';

/** Writes the messages in a transaction of a new kafkajs producer, and leaves it open. */
export async function beginTransaction(
  broker: string,
  transactionalId: string,
  batch: kafkajs.ProducerRecord,
): Promise<kafkajs.Transaction> {
  const retry = { initialRetryTime: 20, retries: 15 };
  const producer = new kafkajs.Kafka({ brokers: [broker], logLevel: kafkajs.logLevel.NOTHING, retry }).producer({
    transactionalId,
    transactionTimeout: 600_000,
    createPartitioner: kafkajs.Partitioners.DefaultPartitioner,
  });
  onTestFinished(() => producer.disconnect());
  await producer.connect();
  const transaction = await producer.transaction();
  await transaction.send(batch);
  return transaction;
}
