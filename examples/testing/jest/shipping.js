const { Kafka, logLevel } = require('kafkajs');

/** Calls `ship` for each order. Returns the function that stops it. */
exports.startShipping = async (brokers, ship) => {
  const consumer = new Kafka({ brokers, logLevel: logLevel.NOTHING }).consumer({ groupId: 'shipping' });
  await consumer.subscribe({ topic: 'orders' });
  await consumer.run({ eachMessage: async ({ message }) => ship(message.value.toString()) });
  return () => consumer.disconnect();
};
