import { createServer } from 'node:http';
import { buffer } from 'node:stream/consumers';
import { Kafka, Partitioners } from 'kafkajs';

const { BROKERS = '127.0.0.1:9092,127.0.0.1:9093,127.0.0.1:9094', PORT = '3000' } = process.env;
const BODY_BYTES_MAX = 100_000;

const kafka = new Kafka({ clientId: 'web-service', brokers: BROKERS.split(',') });
const producer = kafka.producer({ idempotent: true, createPartitioner: Partitioners.DefaultPartitioner });
await producer.connect();

const server = createServer(async (request, response) => {
  const reply = (status, body) =>
    response.writeHead(status, { 'content-type': 'application/json' }).end(`${JSON.stringify(body)}\n`);
  const customer = /^\/orders\/([\w-]+)$/.exec(request.url)?.[1];
  if (request.method !== 'POST' || customer === undefined) return reply(404, { error: 'Use POST /orders/CUSTOMER' });
  const length = request.headers['content-length'];
  if (length === undefined) return reply(411, { error: 'Content-Length is missing' });
  if (Number(length) > BODY_BYTES_MAX) return reply(413, { error: `An order may have ${BODY_BYTES_MAX} bytes` });
  try {
    const messages = [{ key: customer, value: await buffer(request) }];
    const [{ partition, baseOffset }] = await producer.send({ topic: 'orders', messages });
    reply(201, { partition, offset: Number(baseOffset) });
  } catch (error) {
    reply(503, { error: error.message });
  }
});
server.listen(Number(PORT), '127.0.0.1', () => console.log(`Listening on http://127.0.0.1:${server.address().port}`));

for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => server.close(() => producer.disconnect()));
