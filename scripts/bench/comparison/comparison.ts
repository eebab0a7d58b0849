/** The workloads of the table in docs/performance.md. */
import { randomUUID } from 'node:crypto';
import { usageBetween } from '../machine.ts';
import { VARIANTS } from '../services/clients.ts';
import { shareProducer } from '../services/shared-producer.ts';
import { type Cell, type Context, type Outcome, sleep, type Workload } from '../workload.ts';
import { brokersCpu, recordsPerSecond, residentMemory } from '../workloads/figures.ts';
import { writeAsBrokers } from '../workloads/floor.ts';
import { columnOf, measureTool, produceForAWhile } from '../workloads/tools.ts';
import { readBacklog, sendAndDeliver, sendKeyed } from './kafkajs-loads.ts';
import { readCached, readFromDisk, writeBatches, writeDurably } from './light-loads.ts';
import { BACKLOG_RECORDS, createTopics, PARTITIONS, RECORD_BYTES, topicsOf } from './topics.ts';
import { warmUp } from './warm-up.ts';

const READERS = 3;
const PRODUCED_RECORDS = 150_000;
/** The JVM compiles a method fully after about 15,000 calls. */
const WARM_UP_SENDS = { short: 500, full: 20_000 };
const WARM_UP_KEYED_RUNS = { short: 0, full: 10 };

function cell(id: string, label: string, run: Cell['run']): Cell {
  return { id: `compare-${id}`, label, run };
}

export const comparison: Workload = {
  name: 'compare',
  about: 'everyday work with kafkajs and the Java clients, and the brokers alone with light clients',
  everyday: false,
  warmUpRounds: 1,
  freezesOthers: true,
  async heat(context, secondsMin) {
    const endMs = performance.now() + secondsMin * 1000;
    await createTopics(context);
    await sendAndDeliver(context, WARM_UP_SENDS[context.scale], 0);
    for (let run = 0; run < WARM_UP_KEYED_RUNS[context.scale] || performance.now() < endMs; run++)
      await sendKeyed(context, run % 2 === 0 ? 'plaintext' : 'TLS');
    if (context.scale === 'full') await warmUpFully(context);
  },
  cells: () => [
    cell('keyed', 'kafkajs, 100 keyed records a send', (context) => sendKeyed(context, 'plaintext')),
    cell('keyed-tls', 'kafkajs, 100 keyed records a send, TLS', (context) => sendKeyed(context, 'TLS')),
    cell('backlog', 'kafkajs, reading a backlog', (context) => readBacklog(context, 'plaintext')),
    cell('backlog-tls', 'kafkajs, reading a backlog, TLS', (context) => readBacklog(context, 'TLS')),
    cell('delivery', 'kafkajs, send to delivery', (context) => sendAndDeliver(context, 400, 10)),
    ...VARIANTS.map((variant) =>
      cell(`callers-${variant}`, `kafkajs, 100 idempotent callers, ${variant}`, (context) =>
        shareProducer(context, variant, { callers: 100, records: 1 }),
      ),
    ),
    cell('idle', 'Idle', idle),
    cell('java-consumer', 'Java consumer', consume),
    cell('java-producer', 'Java producer, defaults', produceWithDefaults),
    cell('batches-12', 'Java producer, 64 KB batches', (context) => produceBatches(context, PARTITIONS)),
    cell('batches-100', 'Java producer, 64 KB batches, 100 partitions', (context) => produceBatches(context, 100)),
    cell('light-read', 'Light reader', readCached),
    cell('light-read-tls', 'Light reader, TLS', (context) => readCached(context, 'TLS')),
    cell('light-disk', 'Light reader, cold page cache', readFromDisk),
    ...[PARTITIONS, 100].flatMap((count) => [
      cell(`light-write-${count}`, `Light writer, ${count} partitions`, (context) => writeBatches(context, count)),
      cell(`light-durable-${count}`, `Light writer, ${count} partitions, until on disk`, (context) =>
        writeDurably(context, count),
      ),
      cell(`light-mixed-${count}`, `Light writer, ${count} partitions, three readers`, (context) =>
        writeBatches(context, count, READERS),
      ),
    ]),
    {
      ...cell('disk', "The disk alone, with three brokers' writes", (context) => writeAsBrokers(context, 'twice')),
      machineOnly: true,
    },
  ],
};

async function warmUpFully(context: Context): Promise<void> {
  const loads = {
    'keyed sends': () => sendKeyed(context, 'plaintext'),
    reads: () => readCached(context),
    writes: () => writeBatches(context, PARTITIONS, READERS).finally(() => context.deleteTopics()),
  };
  for (const [name, load] of Object.entries(loads))
    if (!(await warmUp(load))) console.error(`Warning: ${context.system.name} is still getting faster at ${name}`);
}

async function idle(context: Context): Promise<Outcome> {
  const before = context.takeSnapshot();
  await sleep(context.seconds * 1000);
  const usage = usageBetween(before, context.takeSnapshot());
  const value = (usage.brokersSeconds * 100_000) / usage.elapsedMs;
  return { usage, figures: [{ name: 'CPU', unit: '% of a core', better: 'lower', value }] };
}

async function consume(context: Context): Promise<Outcome> {
  const args = ['--topic', topicsOf(context).backlog, '--group', randomUUID(), '--num-records', `${BACKLOG_RECORDS}`];
  const { output, usage } = await measureTool(context, ['consume', ...args]);
  if (!(columnOf(output, 'data.consumed.in.nMsg') >= BACKLOG_RECORDS)) throw new Error(`The tool gave up: ${output}`);
  return {
    usage,
    figures: [
      recordsPerSecond(columnOf(output, 'fetch.nMsg.sec')),
      brokersCpu(usage, BACKLOG_RECORDS * RECORD_BYTES, 'CPU'),
    ],
  };
}

async function produceWithDefaults(context: Context): Promise<Outcome> {
  const { topic } = await context.createTopic(PARTITIONS);
  const load = ['--num-records', `${PRODUCED_RECORDS}`, '--record-size', `${RECORD_BYTES}`, '--throughput', '-1'];
  const { output, usage } = await measureTool(context, ['produce', '--topic', topic, ...load]);
  const rate = new RegExp(`^${PRODUCED_RECORDS} records sent, ([\\d.]+)`, 'm').exec(output)?.[1];
  if (rate === undefined) throw new Error(`The tool did not send all records: ${output}`);
  const memory = residentMemory(context).map((figure) => ({ ...figure, name: 'memory' }));
  return { usage, figures: [recordsPerSecond(Number(rate)), ...memory] };
}

async function produceBatches(context: Context, partitions: number): Promise<Outcome> {
  const { topic } = await context.createTopic(partitions);
  const { records, before, after } = (await produceForAWhile(context, topic)).produced;
  const usage = usageBetween(before, after);
  return {
    usage,
    figures: [recordsPerSecond((records * 1000) / usage.elapsedMs), brokersCpu(usage, records * RECORD_BYTES, 'CPU')],
  };
}
