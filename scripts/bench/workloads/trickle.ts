/**
 * A trickle of records to a consumer of many partitions. Every record ends a Fetch, so without a session the brokers
 * go through all partitions for each. One run measures the producer alone, and with each kind of consumer.
 */
import type { Connection } from '../../../src/client/connection.ts';
import { ZERO_UUID } from '../../../src/kafka-protocol/byte-reader.ts';
import { fetchApi } from '../../../src/kafka-protocol/messages/fetch.ts';
import { metadataApi } from '../../../src/kafka-protocol/messages/metadata.ts';
import { produceApi } from '../../../src/kafka-protocol/messages/produce.ts';
import { iterateBatches } from '../../../src/kafka-protocol/record-batch.ts';
import { encodeRecordBatch } from '../../../src/kafka-protocol/records.ts';
import { groupBy } from '../../../src/std/group-by.ts';
import { ClientSession, type Position } from '../../../test/support/clients/client-session.ts';
import { createTopic, deleteTopic, type Endpoint, openConnection } from '../../../test/support/clients/raw-client.ts';
import { usageBetween } from '../machine.ts';
import { type Context, type Figure, type Outcome, sleep, type Workload } from '../workload.ts';

const PARTITIONS = 1_000;
/** An upper bound, since each record waits for the one before. */
const PER_SECOND = 200;
const ACKS_ALL = { acks: -1, timeoutMs: 30_000 };
/** The newest that earlier versions serve. */
const FETCH_VERSION = 16;
const FETCH_WAIT_MS = 500;
const MIB = 1024 * 1024;

/** A leader and its partitions. */
interface Share {
  readonly endpoint: Endpoint;
  readonly positions: Position[];
}

/** There is no consumer, or one that asks for a session, or one that does not. */
type Variant = 'alone' | 'session' | 'full';

const VARIANTS: readonly Variant[] = ['alone', 'session', 'full'];

async function run(context: Context): Promise<Outcome> {
  const { endpoints, managed } = context.system;
  const name = `bench-${process.pid}-trickle-${Date.now()}`;
  const replicationFactor = managed ? Math.min(endpoints.length, context.replicationFactor) : context.replicationFactor;
  const { leaders } = await createTopic(endpoints[0]!, { name, partitions: PARTITIONS, replicationFactor });
  try {
    const shares = await sharesOf(name, leaders);
    await trickleTo(context, shares, 'alone', PARTITIONS);
    for (const variant of VARIANTS) await trickleTo(context, shares, variant, context.warmupSeconds * PER_SECOND);
    const count = Math.ceil((context.seconds * PER_SECOND) / 2);
    const cpuMs = { alone: 0, session: 0, full: 0 };
    const before = context.takeSnapshot();
    // There and back, so that a drift affects all variants alike.
    for (const variant of [...VARIANTS, ...VARIANTS.toReversed()]) {
      cpuMs[variant] += (1000 * (await trickleTo(context, shares, variant, count))) / (2 * count);
    }
    const cpu = (name: string, value: number): Figure => ({ name, unit: 'ms/record', better: 'lower', value });
    const [withSession, without] = [cpuMs.session - cpuMs.alone, cpuMs.full - cpuMs.alone];
    return {
      usage: usageBetween(before, context.takeSnapshot()),
      figures: [
        cpu('CPU without a consumer', cpuMs.alone),
        cpu('CPU with the consumer', cpuMs.session),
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

/**
 * Writes `count` records, and returns the brokers' CPU seconds. Each record is consumed before the next is written, so
 * that a slow consumer does not save fetches.
 */
async function trickleTo(context: Context, shares: readonly Share[], variant: Variant, count: number): Promise<number> {
  const producers = await Promise.all(shares.map(({ endpoint }) => openConnection(endpoint)));
  const consumers = variant === 'alone' ? [] : await Promise.all(shares.map((share) => Consumer.open(share, variant)));
  const records = encodeRecordBatch([{ timestamp: Date.now(), value: Buffer.alloc(100, 'x') }]);
  try {
    const before = context.takeSnapshot();
    for (let index = 0; index < count; index++) {
      const at = index % shares.length;
      const { positions } = shares[at]!;
      const { topic, partition } = positions[Math.floor(index / shares.length) % positions.length]!;
      const topicData = [{ name: topic, partitionData: [{ index: partition, records }] }];
      const consumed = consumers[at]?.next();
      const [{ responses }] = await Promise.all([
        sleep(1000 / PER_SECOND).then(() => producers[at]!.request(produceApi, 7, { ...ACKS_ALL, topicData })),
        consumed,
      ]);
      const { errorCode } = responses[0]!.partitionResponses[0]!;
      if (errorCode !== 0) throw new Error(`A record failed with error ${errorCode}`);
    }
    return usageBetween(before, context.takeSnapshot()).brokersSeconds;
  } finally {
    for (const connection of [...producers, ...consumers.map((each) => each.connection)]) connection.close();
  }
}

class Consumer {
  readonly connection: Connection;
  readonly #positions: Position[];
  readonly #session: ClientSession;

  private constructor(connection: Connection, positions: Position[], variant: Variant) {
    this.connection = connection;
    this.#positions = positions;
    this.#session = new ClientSession(FETCH_VERSION, variant === 'session');
  }

  /** Resolves when it has read what was written before. */
  static async open({ endpoint, positions }: Share, variant: Variant): Promise<Consumer> {
    const consumer = new Consumer(await openConnection(endpoint), positions, variant);
    for (let hasRead = true; hasRead; ) hasRead = await consumer.#fetch(0);
    return consumer;
  }

  /** Resolves when it has read a record. */
  async next(): Promise<void> {
    for (let hasRead = false; !hasRead; ) hasRead = await this.#fetch(FETCH_WAIT_MS);
  }

  async #fetch(maxWaitMs: number): Promise<boolean> {
    const positions = this.#positions;
    const body = { maxWaitMs, minBytes: 1, maxBytes: 50 * MIB, ...this.#session.request(positions) };
    const listed = this.#session.accept(await this.connection.request(fetchApi, FETCH_VERSION, body));
    for (const [position, { errorCode, records }] of listed) {
      if (errorCode !== 0) throw new Error(`A fetch failed with error ${errorCode}`);
      const last = records?.length ? [...iterateBatches(records)].at(-1) : undefined;
      if (last !== undefined)
        positions[positions.indexOf(position)] = { ...position, fetchOffset: last.lastOffset + 1 };
    }
    return listed.some(([, { records }]) => records?.length);
  }
}

export const trickle: Workload = {
  name: 'trickle',
  about: `One record at a time to one consumer of ${PARTITIONS} partitions`,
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
