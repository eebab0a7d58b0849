/** A child process of forgotten-producers.ts. It creates a kafkajs producer for each record, and disconnects none. */
import { createRequire } from 'node:module';
import kafkajs from 'kafkajs';
import pMap from 'p-map';

export interface ServiceTask {
  readonly brokers: string[];
  readonly topic: string;
  readonly producers: number;
}

const AT_ONCE = 20;

// kafkajs 2.2.4 polls each connection's empty queue every millisecond, which no machine can do for thousands of them.
const queue = createRequire(import.meta.url)('kafkajs/src/network/requestQueue').prototype;
const schedule = queue.scheduleCheckPendingRequests;
queue.scheduleCheckPendingRequests = function (this: { pending: unknown[] }): void {
  if (this.pending.length > 0) schedule.call(this);
};

async function send({ brokers, topic }: ServiceTask): Promise<boolean> {
  const config = { brokers, clientId: 'web', logLevel: kafkajs.logLevel.NOTHING, enforceRequestTimeout: false };
  const producer = new kafkajs.Kafka(config).producer({ createPartitioner: kafkajs.Partitioners.DefaultPartitioner });
  try {
    await producer.connect();
    await producer.send({ topic, messages: [{ value: 'request' }] });
    return true;
  } catch {
    return false;
  }
}

process.once('disconnect', () => process.exit());
const task = JSON.parse(process.argv[2]!) as ServiceTask;
const outcomes = await pMap(Array.from({ length: task.producers }), () => send(task), { concurrency: AT_ONCE });
process.send!(outcomes.filter((isSent) => !isSent).length);
