/** A producer or a consumer on kafkajs. application.ts describes the protocol. */
import { createInterface } from 'node:readline';
import { Kafka } from 'kafkajs';

const [role, brokers, topic, mode] = process.argv.slice(2);
const kafka = new Kafka({ clientId: `${topic}-${role}`, brokers: brokers.split(',') });

if (role === 'produce') {
  const producer = kafka.producer({ idempotent: mode === 'idempotent' });
  await producer.connect();
  for await (const value of createInterface({ input: process.stdin })) {
    try {
      await producer.send({ topic, messages: [{ key: value, value }] });
      console.log('sent');
    } catch (error) {
      console.log(`failed ${error}`);
    }
  }
} else {
  const consumer = kafka.consumer({ groupId: topic });
  // kafkajs has no poll loop that could throw. It stops the consumer instead.
  consumer.on(consumer.events.CRASH, ({ payload }) => {
    if (payload.restart) return;
    console.error(`${payload.error}`);
    process.exit(1);
  });
  await consumer.connect();
  await consumer.subscribe({ topic, fromBeginning: true });
  await consumer.run({ eachMessage: async ({ message }) => console.log(`received ${message.value}`) });
}
