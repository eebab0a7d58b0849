import { Kafka, logLevel } from 'kafkajs';

/** Keeps the latest price of each product in memory. A record without a value removes the product. */
export async function followPrices(brokers, groupId) {
  const prices = new Map();
  const consumer = new Kafka({ brokers, logLevel: logLevel.NOTHING }).consumer({ groupId });
  await consumer.subscribe({ topic: 'prices', fromBeginning: true });
  await consumer.run({
    async eachMessage({ message: { key, value } }) {
      if (value === null) prices.delete(key.toString());
      else prices.set(key.toString(), Number(value));
    },
  });
  return { prices, close: () => consumer.disconnect() };
}
