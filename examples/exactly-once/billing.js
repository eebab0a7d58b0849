import { Kafka, Partitioners } from 'kafkajs';

const { BROKERS = '127.0.0.1:9092,127.0.0.1:9093,127.0.0.1:9094', INSTANCE = '1' } = process.env;
const name = `billing-${INSTANCE}`;

const kafka = new Kafka({ clientId: name, brokers: BROKERS.split(',') });
const producer = kafka.producer({ transactionalId: name, createPartitioner: Partitioners.DefaultPartitioner });
const consumer = kafka.consumer({ groupId: 'billing' });

async function bill({ batch: { topic, partition, messages } }) {
  const bills = messages.map(({ key, value }) => ({ key, value: `Bill for ${value}` }));
  const next = { partition, offset: `${BigInt(messages.at(-1).offset) + 1n}` };
  const transaction = await producer.transaction();
  try {
    await transaction.send({ topic: 'bills', messages: bills });
    await transaction.sendOffsets({ consumerGroupId: 'billing', topics: [{ topic, partitions: [next] }] });
    await transaction.commit();
  } catch (error) {
    await transaction.abort();
    throw error; // The consumer goes back to the offset that was last committed.
  }
}

async function stop() {
  await consumer.disconnect();
  await producer.disconnect();
}

consumer.on(consumer.events.CRASH, ({ payload: { restart } }) => restart || process.exit(1));
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, stop);

await producer.connect();
await consumer.subscribe({ topic: 'orders', fromBeginning: true });
await consumer.run({ autoCommit: false, eachBatch: bill });
