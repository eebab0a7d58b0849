/**
 * A trickle of records to a consumer of many partitions. Every record ends a Fetch, so without a session the brokers
 * go through all partitions for each. One run measures the producer alone, and then with each kind of consumer.
 */
import { ZERO_UUID } from '../../../src/kafka-protocol/byte-reader.ts';
import { fetchApi } from '../../../src/kafka-protocol/messages/fetch.ts';
import { metadataApi } from '../../../src/kafka-protocol/messages/metadata.ts';
import { produceApi } from '../../../src/kafka-protocol/messages/produce.ts';
import { iterateBatches } from '../../../src/kafka-protocol/record-batch.ts';
import { encodeRecordBatch } from '../../../src/kafka-protocol/records.ts';
import { groupBy } from '../../../src/std/group-by.ts';
import { ClientSession, type Position } from '../client-session.ts';
import { type CpuUsage, usageBetween } from '../machine.ts';
import { openLoop } from '../open-loop.ts';
import { createTopic, deleteTopic, type Endpoint, openConnection } from '../raw-client.ts';
import { type Context, type Figure, type Outcome, sleep, type Workload } from '../workload.ts';

const PARTITIONS = 1_000;
const RECORDS_PER_SECOND = 200;
/** The newest that earlier versions serve. */
const FETCH_VERSION = 16;
const FETCH_WAIT_MS = 500;
const MIB = 1024 * 1024;

/** A leader and its partitions. */
interface Share {
  readonly endpoint: Endpoint;
  readonly positions: Position[];
}

interface Phase {
  readonly usage: CpuUsage;
  /** Milliseconds of all brokers for each record. */
  readonly cpuMs: number;
  readonly fetches: number;
}

async function run(context: Context): Promise<Outcome> {
  const { endpoints } = context.system;
  const name = `bench-${process.pid}-trickle-${Date.now()}`;
  const replicationFactor = context.system.managed ? endpoints.length : context.replicationFactor;
  const { leaders } = await createTopic(endpoints[0]!, { name, partitions: PARTITIONS, replicationFactor });
  try {
    const shares = await sharesOf(name, leaders);
    const alone = await measure(context, shares, undefined);
    const asking = await measure(context, shares, true);
    const full = await measure(context, shares, false);
    const cpu = (name: string, value: number): Figure => ({ name, unit: 'ms/record', better: 'lower', value });
    const [withSession, without] = [asking.cpuMs - alone.cpuMs, full.cpuMs - alone.cpuMs];
    return {
      usage: asking.usage,
      remark:
        Math.min(asking.fetches, full.fetches) < 0.8 ? 'the consumer fetched several records at a time' : undefined,
      figures: [
        cpu('CPU without a consumer', alone.cpuMs),
        cpu('CPU with the consumer', asking.cpuMs),
        cpu('CPU for the consumer', withSession),
        cpu('CPU for a consumer that asks for no session', without),
        { name: 'with a session to without', unit: 'x', better: 'lower', value: withSession / without },
      ],
    };
  } finally {
    await deleteTopic(endpoints[0]!, name);
  }
}

async function sharesOf(topic: string, leaders: ReadonlyMap<number, Endpoint>): Promise<Share[]> {
  const connection = await openConnection(leaders.get(0)!);
  const { topics } = await connection.request(metadataApi, 12, { topics: [{ name: topic, topicId: ZERO_UUID }] });
  connection.close();
  const start = { topic, topicId: topics[0]!.topicId, fetchOffset: 0, currentLeaderEpoch: -1, partitionMaxBytes: MIB };
  return Array.from(groupBy([...leaders], ([, { host, port }]) => `${host}:${port}`).values(), (own) => ({
    endpoint: own[0]![1],
    positions: own.map(([partition]) => ({ ...start, partition })),
  }));
}

/** Without `asksForSession`, there is no consumer. */
async function measure(
  context: Context,
  shares: readonly Share[],
  asksForSession: boolean | undefined,
): Promise<Phase> {
  const state = { isOver: false, fetches: 0 };
  const consumers = asksForSession === undefined ? [] : shares.map((share) => consume(share, asksForSession, state));
  const producer = async (): Promise<Phase> => {
    // The first round gives every partition its files.
    await produce(
      shares,
      Math.max(asksForSession === undefined ? PARTITIONS : 0, context.warmupSeconds * RECORDS_PER_SECOND),
    );
    const total = Math.round(context.seconds * RECORDS_PER_SECOND);
    state.fetches = 0;
    const before = context.takeSnapshot();
    await produce(shares, total);
    const usage = usageBetween(before, context.takeSnapshot());
    const phase = { usage, cpuMs: (1000 * usage.brokersSeconds) / total, fetches: state.fetches / total };
    await sleep(FETCH_WAIT_MS);
    return phase;
  };
  const ended = producer().finally(() => {
    state.isOver = true;
  });
  return (await Promise.all([ended, ...consumers]))[0];
}

async function produce(shares: readonly Share[], total: number): Promise<void> {
  const connections = await Promise.all(shares.map(({ endpoint }) => openConnection(endpoint)));
  const records = encodeRecordBatch([{ timestamp: Date.now(), value: Buffer.alloc(100, 'x') }]);
  const sent: Promise<unknown>[] = [];
  await openLoop({ perSecond: RECORDS_PER_SECOND, total: Math.round(total) }, (index) => {
    const { positions } = shares[index % shares.length]!;
    const { topic, partition } = positions[Math.floor(index / shares.length) % positions.length]!;
    const body = {
      acks: -1,
      timeoutMs: 30_000,
      topicData: [{ name: topic, partitionData: [{ index: partition, records }] }],
    };
    const response = connections[index % shares.length]!.request(produceApi, 7, body);
    sent.push(response.then(({ responses }) => responses[0]!.partitionResponses[0]!.errorCode, String));
  });
  const error = (await Promise.all(sent)).find((code) => code !== 0);
  for (const connection of connections) connection.close();
  if (error !== undefined) throw new Error(`A record failed with error ${error}`);
}

async function consume(
  share: Share,
  asksForSession: boolean,
  state: { isOver: boolean; fetches: number },
): Promise<void> {
  const { endpoint, positions } = share;
  const places = new Map(positions.map(({ partition }, at) => [partition, at]));
  const connection = await openConnection(endpoint);
  const session = new ClientSession(FETCH_VERSION, asksForSession);
  try {
    while (!state.isOver) {
      const body = { maxWaitMs: FETCH_WAIT_MS, minBytes: 1, maxBytes: 50 * MIB, ...session.request(positions) };
      for (const [position, answer] of session.accept(await connection.request(fetchApi, FETCH_VERSION, body))) {
        if (answer.errorCode !== 0) throw new Error(`A fetch failed with error ${answer.errorCode}`);
        for (const { lastOffset } of iterateBatches(answer.records ?? new Uint8Array(0))) {
          positions[places.get(position.partition)!] = { ...position, fetchOffset: lastOffset + 1 };
        }
      }
      state.fetches++;
    }
  } finally {
    connection.close();
  }
}

export const trickle: Workload = {
  name: 'trickle',
  about: `${RECORDS_PER_SECOND} records a second to one consumer of ${PARTITIONS} partitions`,
  everyday: false,
  cells: () => [
    {
      id: 'trickle-1',
      label: 'one broker',
      nodes: 1,
      ownCluster: true,
      flotillaOnly: true,
      limitSeconds: 300,
      run: (context) => context.system.start().then(() => run(context)),
    },
    { id: 'trickle-3', label: 'three brokers', limitSeconds: 300, run },
  ],
};
