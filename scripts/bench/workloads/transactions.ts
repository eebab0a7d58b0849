/** Repeats begin, one send and commit. Each producer has its own transactional id and connections. */

import { Router } from '../../../test/support/clients/router.ts';
import { TransactionalProducer } from '../../../test/support/clients/transactional-producer.ts';
import { Histogram } from '../histogram.ts';
import { usageBetween } from '../machine.ts';
import type { Context, Outcome, Workload } from '../workload.ts';
import { milliseconds } from './figures.ts';

const PARTITIONS = 12;
const RECORD_BYTES = 1024;
const TIMEOUT_MS = 60_000;
const PROTOCOLS = [1, 2] as const;
/** The warm-up for each protocol, as a multiple of the measurement time. */
const HEAT_STRETCHES = 4;

interface Load {
  readonly producers: number;
  readonly protocol: 1 | 2;
}

async function runTransactions(context: Context, load: Load, seconds = context.seconds): Promise<Outcome> {
  const { topic } = await context.createTopic(PARTITIONS);
  const routing = { bootstrap: context.system.endpoints, requestTimeoutMs: TIMEOUT_MS, deliveryTimeoutMs: TIMEOUT_MS };
  const routers = Array.from({ length: load.producers }, () => new Router(routing));
  const options = { protocol: load.protocol, timeoutMs: TIMEOUT_MS };
  const producers = routers.map(
    (router, index) => new TransactionalProducer(router, { ...options, transactionalId: `${topic}-${index}` }),
  );
  try {
    await Promise.all(producers.map((producer) => producer.init()));
    await transactFor(context.warmupSeconds, producers, topic);
    const before = context.takeSnapshot();
    const { commits, wholes, perSecond } = await transactFor(seconds, producers, topic);
    const usage = usageBetween(before, context.takeSnapshot());
    return {
      usage,
      figures: [
        { name: 'throughput', unit: 'transactions/s', better: 'higher', value: perSecond },
        milliseconds('commit p50', commits.quantileMs(0.5)),
        milliseconds('commit p99', commits.quantileMs(0.99)),
        milliseconds('transaction p50', wholes.quantileMs(0.5)),
        milliseconds('transaction p99', wholes.quantileMs(0.99)),
        milliseconds('CPU of all brokers for a transaction', (1000 * usage.brokersSeconds) / commits.count),
      ],
    };
  } finally {
    for (const router of routers) router.close();
  }
}

async function transactFor(seconds: number, producers: readonly TransactionalProducer[], topic: string) {
  const batch = [{ timestamp: Date.now(), value: Buffer.alloc(RECORD_BYTES, 'x') }];
  const [commits, wholes] = [new Histogram(), new Histogram()];
  const startMs = performance.now();
  await Promise.all(
    producers.map(async (producer, index) => {
      for (let turn = 0; performance.now() < startMs + seconds * 1000; turn++) {
        const beginMs = performance.now();
        // Three partitions in turn, so that it does not matter which broker is this producer's coordinator.
        await producer.send(topic, (index + (turn % 3)) % PARTITIONS, batch);
        const sentMs = performance.now();
        await producer.end('commit');
        commits.record(performance.now() - sentMs);
        wholes.record(performance.now() - beginMs);
      }
    }),
  );
  return { commits, wholes, perSecond: (1000 * commits.count) / (performance.now() - startMs) };
}

export const transactions: Workload = {
  name: 'transactions',
  about: 'Transactions of one 1 KB record, one after the other in each producer, in both transaction protocols',
  everyday: false,
  async heatAlone(context) {
    for (const protocol of PROTOCOLS) {
      await runTransactions(context, { producers: 50, protocol }, HEAT_STRETCHES * context.seconds);
    }
    await context.deleteTopics();
  },
  cells: () =>
    [1, 50].flatMap((producers) =>
      PROTOCOLS.map((protocol) => ({
        id: `transactions-${producers}-v${protocol}`,
        label: `${producers} at a time, version ${protocol}`,
        run: (context: Context) => runTransactions(context, { producers, protocol }),
      })),
    ),
};
