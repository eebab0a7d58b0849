import { Kafka, logLevel } from 'kafkajs';

/** Publishes a charge for each order. `producerOptions` are those of kafkajs. */
export async function openPayments(brokers, producerOptions) {
  const producer = new Kafka({ brokers, logLevel: logLevel.NOTHING }).producer(producerOptions);
  await producer.connect();
  return {
    charge: (order, cents) => producer.send({ topic: 'charges', messages: [{ key: order, value: `${cents}` }] }),
    close: () => producer.disconnect(),
  };
}
