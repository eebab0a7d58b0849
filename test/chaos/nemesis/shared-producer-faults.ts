/** Lost responses, late responses and a kill, at each broker in turn, while many callers share a repaired producer. */
import { REQUEST_TIMEOUT_MS, SharedProducer } from '../workload/shared-producer.ts';
import type { NemesisContext } from './nemesis.ts';

const READY_TIMEOUT_MS = 30_000;

interface Fault {
  readonly kind: string;
  /** The broker's responses are held while this runs. */
  act(context: NemesisContext, broker: number): Promise<void>;
  /** How many of the producer's writes have met such a fault. */
  hits(producer: SharedProducer): number;
}

const FAULTS: readonly Fault[] = [
  {
    kind: 'lost responses',
    async act(context, broker) {
      await context.sleepBetween(500, 900);
      context.cluster.clientLink(broker).reset();
    },
    hits: ({ sockets }) => sockets.interrupted,
  },
  {
    kind: 'late responses',
    act: (context) => context.sleepBetween(1.5 * REQUEST_TIMEOUT_MS, 3 * REQUEST_TIMEOUT_MS),
    hits: ({ timedOut }) => timedOut,
  },
  {
    kind: 'kill',
    async act(context, broker) {
      await context.sleepBetween(500, 900);
      await context.cluster.kill(broker);
      context.cluster.clientLink(broker).reset();
      context.cluster.healLinks();
      await context.sleepBetween(500, 3_000);
      await context.cluster.restart(broker);
    },
    hits: ({ sockets }) => sockets.interrupted,
  },
];

export async function disturbSharedProducer(context: NemesisContext, isTransactional = false): Promise<void> {
  const { cluster, random, faults, failures, notes } = context;
  const producer = new SharedProducer(cluster, random.fork());
  try {
    await producer.start(isTransactional);
    do {
      for (const broker of random.shuffle(cluster.ids))
        for (const fault of FAULTS) await inflict(context, producer, fault, broker);
    } while (context.hasTime);
    failures.push(...(await producer.finish()));
    for (const { kind } of FAULTS) {
      const all = faults.filter((fault) => fault.kind === kind);
      const hits = all.filter(({ evidence }) => evidence !== undefined).length;
      (hits === 0 ? failures : notes).push(
        `${kind}: ${hits} of ${all.length} faults hit a write of the shared producer`,
      );
    }
  } finally {
    producer.close();
    const { acknowledged, errors } = producer;
    notes.push(`${acknowledged} calls of the shared producer were acknowledged`);
    // Its retries outlast every fault.
    if (errors.length > 0) failures.push(`${errors.length} calls were rejected: ${[...new Set(errors)].join('; ')}`);
  }
}

async function inflict(context: NemesisContext, producer: SharedProducer, fault: Fault, broker: number): Promise<void> {
  await context.fault(fault.kind, [broker], async () => {
    const before = fault.hits(producer);
    context.cluster.clientLink(broker).setRules({ down: { held: true } });
    await fault.act(context, broker);
    context.cluster.healLinks();
    await producer.awaitProgress();
    const hits = fault.hits(producer) - before;
    return hits > 0 ? `${hits} writes of the shared producer were hit` : undefined;
  });
  await context.awaitReady(READY_TIMEOUT_MS);
  await context.sleepBetween(500, 1_500);
}
