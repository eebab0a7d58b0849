/**
 * `npx tsx scripts/bench/links.ts full|slow`: a backfill and small sends, either with twice the load that all
 * links carry, or while one broker's link drops to 5 Mbit/s. It needs root, `tc` and a build.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { Argument, Command } from 'commander';
import { Kafka, logLevel, Partitioners } from 'kafkajs';
import { wholeNumber } from '../../src/cli/option-values.ts';
import { KafkaClient } from '../../src/client/kafka-client.ts';
import { Producer } from '../../src/client/producer.ts';
import { connectSocket } from '../../src/node/net/node-network.ts';
import { nodeClock, nodeTimers } from '../../src/node/node-time.ts';
import { parseEndpoints } from '../../test/support/clients/raw-client.ts';
import { metricTotal } from '../../test/support/metric-total.ts';
import { HostedCluster } from './hosted-cluster.ts';
import { createHosts, isInPrivateNetwork, limit, runInPrivateNetwork, wireBytes } from './private-network.ts';

const PARTITIONS = 60;
const VALUE = Buffer.alloc(50_000, 'x');
/** The backfill skips records while so many wait, like an application whose producer's buffer is full. */
const WAITING_MAX = 1_200;
const WARM_UP_MS = 10_000;
const MEGABITS = 40;

interface Send {
  readonly endMs: number;
  readonly tookMs: number;
  readonly isStored: boolean;
}

type Sender = (turn: number) => Promise<unknown>;

const program = new Command('links')
  .addArgument(new Argument('<case>').choices(['full', 'slow']))
  .option('--seconds <N>', 'duration of the measurement', wholeNumber(10), 60)
  .option('--kafkajs', 'send the backfill through a gateway, instead of to the leaders', false)
  .parse();
const options = program.opts<{ seconds: number; kafkajs: boolean }>();

if (!isInPrivateNetwork) process.exit(runInPrivateNetwork(process.argv.slice(1)) ? 0 : 1);

createHosts();
const cluster = new HostedCluster();
try {
  await cluster.start();
  for (const topic of ['bulk', 'small']) await cluster.cli('topics', 'create', topic, '--partitions', `${PARTITIONS}`);
  await measure(program.args[0] === 'full');
} finally {
  await cluster.close();
}
process.exit(0);

async function measure(areAllFull: boolean): Promise<void> {
  // Each broker receives every record once.
  const capacity = (MEGABITS * 1e6) / 8;
  const sendBulk = await (options.kafkajs ? kafkajsSender('bulk', VALUE) : directSender());
  const small = offer(10, await kafkajsSender('small', Buffer.alloc(100)));
  if (areAllFull) for (const id of cluster.ids) limit(id, MEGABITS);
  const bulk = offer((areAllFull ? 2 * capacity : 2e6) / VALUE.length, sendBulk);
  await sleep(WARM_UP_MS);
  const before = await counters(bulk);
  if (!areAllFull) limit(1, 5);
  await sleep(options.seconds * 1000);
  const after = await counters(bulk);
  const grown = (name: keyof typeof before): number => after[name] - before[name];
  const rate = (1000 * grown('storedBytes')) / grown('atMs');
  const sends = [...bulk, ...small];
  console.log(
    `Acknowledged: ${(rate / 1e6).toFixed(2)} MB/s. Failed sends: ${sends.filter(({ isStored }) => !isStored).length}`,
  );
  const smallMs = small.map(({ tookMs }) => Math.round(tookMs)).sort((a, b) => a - b);
  console.log(`${small.length} small sends: median ${smallMs[small.length >> 1]} ms, slowest ${smallMs.at(-1)} ms`);
  if (areAllFull) {
    const copies = (bytes: number): string => (bytes / 2 / grown('storedBytes')).toFixed(2);
    console.log(`Share of the capacity: ${Math.round((100 * rate) / capacity)}%`);
    console.log(
      `Copies for each follower: ${copies(grown('entryBytes'))} sent, ${copies(grown('wireBytes'))} on the wire`,
    );
  } else {
    const lastSlowMs = Math.max(before.atMs, ...sends.filter(({ tookMs }) => tookMs >= 1000).map(({ endMs }) => endMs));
    console.log(`All sends are back under 1 s after ${((lastSlowMs - before.atMs) / 1000).toFixed(1)} s`);
  }
  console.log(`Times that a broker was degraded: ${await metricTotal(cluster, 'raft_degradations_total')}`);
  console.log(await cluster.cli('doctor').catch((error: { stdout: string }) => error.stdout));
}

async function counters(
  bulk: readonly Send[],
): Promise<Record<'atMs' | 'entryBytes' | 'storedBytes' | 'wireBytes', number>> {
  const entryBytes = await metricTotal(cluster, 'raft_append_bytes_sent_total');
  const storedBytes = VALUE.length * bulk.filter(({ isStored }) => isStored).length;
  return { atMs: performance.now(), entryBytes, storedBytes, wireBytes: wireBytes() };
}

/** Sends at a fixed rate without awaiting anything. The result grows as sends end. */
function offer(perSecond: number, send: Sender): Send[] {
  const ended: Send[] = [];
  let started = 0;
  let dueMs = performance.now();
  setInterval(() => {
    for (const startMs = performance.now(); dueMs <= startMs; dueMs += 1000 / perSecond) {
      if (started - ended.length >= WAITING_MAX) continue;
      const end = (isStored: boolean): number =>
        ended.push({ endMs: performance.now(), tookMs: performance.now() - startMs, isStored });
      send(started++).then(
        () => end(true),
        () => end(false),
      );
    }
  }, 10);
  return ended;
}

async function kafkajsSender(topic: string, value: Buffer): Promise<Sender> {
  const kafka = new Kafka({ brokers: cluster.bootstrap, logLevel: logLevel.NOTHING });
  const producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner });
  await producer.connect();
  return (turn) => producer.send({ topic, messages: [{ partition: turn % PARTITIONS, value }] });
}

/** Five batches of each partition can be in flight, as with Kafka's idempotent producer. */
async function directSender(): Promise<Sender> {
  const bootstrap = parseEndpoints(cluster.bootstrap.join());
  const client = new KafkaClient({
    bootstrap,
    connect: connectSocket,
    timers: nodeTimers,
    clock: nodeClock,
    clientId: 'backfill',
    timeoutMs: 120_000,
  });
  const producers: Producer[] = [];
  while (producers.length < 5 * PARTITIONS) producers.push(await Producer.open(client, 'bulk'));
  return (turn) =>
    producers[turn % producers.length]!.send([{ partition: turn % PARTITIONS, timestamp: Date.now(), value: VALUE }]);
}
