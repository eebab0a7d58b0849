import 'flotilla/kafkajs/register';
import { Kafka } from 'flotilla/kafkajs';
import { startWorker } from 'flotilla/queue';
import { startCluster } from 'flotilla/testing';
import kafkajs from 'kafkajs';

const cluster = await startCluster({ topics: { jobs: 1 } });
const { brokers } = cluster;
const kafka = new Kafka({ brokers, logLevel: kafkajs.logLevel.NOTHING });
const producer = kafka.producer({ idempotent: true });
await producer.connect();
await producer.send({ topic: 'jobs', messages: [{ value: 'before' }] });
await cluster.kill(await cluster.leader('jobs'));
await producer.send({ topic: 'jobs', messages: [{ value: 'after' }] });
await producer.disconnect();

const done = [];
const worker = await startWorker({ brokers, topic: 'jobs', group: 'workers' }, ({ value }) => done.push(`${value}`));
await cluster.waitForLag('workers', 0, { timeout: '30s' });
await worker.stop();

const stored = (await cluster.records('jobs')).map(({ value }) => value);
await cluster.stop();
console.log(JSON.stringify({ stored, done: done.sort() }));
