/** Makes concurrent calls, each under its own span, and consumes their records. Prints a `Report`. */
import { createRequire } from 'node:module';
import { trace } from '@opentelemetry/api';
import { exporter } from './tracing.cjs';

const { library, brokers, topic, calls } = JSON.parse(process.argv[2]);
// Without its loader hook, OpenTelemetry instruments kafkajs only when `require` loads it.
const require = createRequire(import.meta.url);
const { Kafka } = library === 'kafkajs' ? require(library) : await import(library);
const { logLevel } = require('kafkajs');
const kafka = new Kafka({ brokers, logLevel: logLevel.NOTHING });

const producer = kafka.producer({ idempotent: true });
let requests = 0;
producer.on(producer.events.REQUEST, ({ payload }) => {
  if (payload.apiName === 'Produce') requests++;
});
await producer.connect();

function send(call) {
  return trace.getTracer('shop').startActiveSpan('request', async (span) => {
    const record = { topic, messages: [{ key: `${call}`, value: 'order' }] };
    await (call % 2 === 0 ? producer.send(record) : producer.sendBatch({ topicMessages: [record] }));
    span.end();
    return span.spanContext();
  });
}
const callers = await Promise.all(Array.from({ length: calls }, (_, call) => send(call)));

const headers = {};
const consumer = kafka.consumer({ groupId: topic, maxWaitTimeInMs: 100 });
await consumer.subscribe({ topic, fromBeginning: true });
await new Promise((resolve, reject) => {
  async function eachMessage({ message }) {
    headers[message.key] = `${message.headers.traceparent}`;
    if (Object.keys(headers).length === calls) resolve();
  }
  consumer.run({ eachMessage }).catch(reject);
});
await Promise.all([producer.disconnect(), consumer.disconnect()]);

const spans = exporter
  .getFinishedSpans()
  .map((span) => ({ name: span.name, spanId: span.spanContext().spanId, parentId: span.parentSpanContext?.spanId }));
console.log(JSON.stringify({ requests, callers, headers, spans }));
