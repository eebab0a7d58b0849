/** A backfill fills links of limited bandwidth, and the other clients must keep going. */
import { rmSync } from 'node:fs';
import { Kafka, logLevel } from 'kafkajs';
import { metricTotal } from '../../support/metric-total.ts';
import { type Bottleneck, liftBandwidth, limitBandwidth } from '../faults/bandwidth.ts';
import { PAUSE_MS_MAX, peersOf } from './lasting-faults.ts';
import type { NemesisContext } from './nemesis.ts';

const TOPIC = 'backfill';
const PARTITIONS = 12;
const VALUE = Buffer.alloc(200_000, 'x');
const FAULT_MS = 25_000;
const REPAIR_MS = 120_000;
const COPIES_MAX = 1.2;

function outOf(context: NemesisContext, broker: number): Bottleneck {
  return peersOf(context, broker).map((peer) => [broker, peer]);
}

function into(context: NemesisContext, broker: number): Bottleneck {
  return peersOf(context, broker).map((peer) => [peer, broker]);
}

/** Offers up to 2.4 MB/s. */
async function backfill(context: NemesisContext, durationMs: number): Promise<void> {
  await context.cluster.cli('topics', 'create', TOPIC, '--partitions', `${PARTITIONS}`, '--if-not-exists');
  const producer = new Kafka({ brokers: context.cluster.bootstrap, logLevel: logLevel.NOTHING }).producer();
  const messages = Array.from({ length: PARTITIONS }, (_, partition) => ({ partition, value: VALUE }));
  try {
    await producer.connect();
    for (const endMs = performance.now() + durationMs; performance.now() < endMs;)
      await Promise.all([producer.send({ topic: TOPIC, messages }), context.sleep(1_000)]);
  } finally {
    await producer.disconnect();
  }
}

async function whileLimited(
  context: NemesisContext,
  kind: string,
  brokers: readonly number[],
  limit: () => void,
  act: () => Promise<void>,
): Promise<void> {
  const hold = async (): Promise<string | undefined> => {
    limit();
    await act();
    const waits = liftBandwidth();
    return waits > 0 ? `packets waited for the link ${waits} times` : undefined;
  };
  await context.fault(kind, brokers, hold, { pauseMsMax: PAUSE_MS_MAX });
}

export async function fillAllLinks(context: NemesisContext): Promise<void> {
  const { cluster, failures } = context;
  const limit = (): void =>
    limitBandwidth(
      cluster.ids.map((id) => outOf(context, id)),
      10,
    );
  await whileLimited(context, 'full links', cluster.ids, limit, () =>
    backfill(context, Math.max(FAULT_MS, context.remainingMs)),
  );
  const sentBytes = await metricTotal(cluster, 'raft_append_bytes_sent_total');
  // Two of the three replicas that apply an entry are followers.
  const copies = sentBytes / ((2 / 3) * (await metricTotal(cluster, 'raft_bytes_applied_total')));
  if (copies > COPIES_MAX) failures.push(`Followers got each entry ${copies.toFixed(2)} times`);
}

export async function slowOneNetwork(context: NemesisContext): Promise<void> {
  const victim = await context.who('leader');
  const limit = (): void => limitBandwidth([outOf(context, victim), into(context, victim)], 5);
  await whileLimited(context, 'one slow network', [victim], limit, async () => {
    await backfill(context, Math.max(FAULT_MS, context.remainingMs));
    const times = await metricTotal(context.cluster, 'raft_degradations_total', [victim]);
    if (times !== 1) context.failures.push(`The broker with the slow network was degraded ${times} times`);
  });
}

export async function copyOverFullLink(context: NemesisContext): Promise<void> {
  const { cluster, failures } = context;
  await backfill(context, 12_000);
  const victim = await context.who('follower');
  const limit = (): void => limitBandwidth([into(context, victim)], 20);
  await whileLimited(context, 'snapshot transfers over a full link', [victim], limit, async () => {
    await cluster.kill(victim);
    rmSync(cluster.dataDirectory(victim), { recursive: true, force: true });
    await cluster.restart(victim);
    if (!(await context.awaitFullyReplicated(REPAIR_MS))) failures.push('The replicas were not copied in time');
    if ((await metricTotal(cluster, 'raft_catch_ups_installed_total', [victim])) === 0)
      failures.push('No snapshot was transferred');
  });
}
