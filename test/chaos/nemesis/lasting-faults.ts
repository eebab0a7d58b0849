/** Faults that leave a working majority, and last so long that clients must make progress before they end. */
import type { NemesisContext, Role } from './nemesis.ts';

export const PAUSE_MS_MAX = 15_000;
const SLOW_FLUSH_MS = 1_700;
/** A transaction of kafkajs waits for about six commits in a row, and each takes up to four flushes. */
const SLOW_PAUSE_MS_MAX = 24 * SLOW_FLUSH_MS;
/** A fault outlasts the allowed pause by this much, so that a client that waits for its end is noticed. */
const MARGIN_MS = 10_000;
const STARVED = { stoppedMs: 475, runningMs: 25 };
/** Consumers join their group, or end a rebalance, before the next fault. */
const CALM_MS = 5_000;
const RECOVERY_MS = 30_000;
const ROLES: readonly Role[] = ['coordinator', 'gateway', 'leader'];

/** Keeps a fault up for `durationMs`, and returns its evidence. */
type Hold = (victim: number, durationMs: number) => Promise<string | undefined>;

/** Repeats a fault on victims of different roles, and heals the cluster each time. */
async function repeat(context: NemesisContext, kind: string, hold: Hold, isEveryDiskSlow = false): Promise<void> {
  const { cluster } = context;
  const pauseMsMax = isEveryDiskSlow ? SLOW_PAUSE_MS_MAX : PAUSE_MS_MAX;
  const holdMs = pauseMsMax + context.consumerAllowanceMs + MARGIN_MS;
  for (let turn = 0; context.hasTime; turn++) {
    await context.sleep(CALM_MS);
    const victim = await context.who(ROLES[turn % ROLES.length]!);
    await context.fault(kind, isEveryDiskSlow ? cluster.ids : [victim], () => hold(victim, holdMs), {
      pauseMsMax,
    });
    await cluster.heal();
    if (!(await context.awaitFullyReplicated(RECOVERY_MS))) throw new Error(`Replicas still lag after "${kind}"`);
  }
}

async function slowDown(
  context: NemesisContext,
  brokers: readonly number[],
  flushMs: number,
  durationMs: number,
): Promise<string | undefined> {
  const controls = brokers.map((id) => context.cluster.control(id));
  const count = (): number => controls.reduce((sum, control) => sum + control.count('delayed'), 0);
  const before = count();
  for (const control of controls) control.set('syncDelayUs', flushMs * 1000);
  await context.sleep(durationMs);
  return count() > before ? `${count() - before} flushes took ${flushMs} ms` : undefined;
}

async function heldDuring(context: NemesisContext, durationMs: number): Promise<string | undefined> {
  const before = context.cluster.linkCounters.heldChunks;
  await context.sleep(durationMs);
  const held = context.cluster.linkCounters.heldChunks - before;
  return held > 0 ? `${held} pieces of data were held` : undefined;
}

export function peersOf({ cluster }: NemesisContext, broker: number): number[] {
  return cluster.ids.filter((id) => id !== broker);
}

export function slowOneDisk(context: NemesisContext): Promise<void> {
  return repeat(context, 'one slow disk', (victim, ms) =>
    slowDown(context, [victim], context.random.pick([1_000, 5_000]), ms),
  );
}

export function slowAllDisks(context: NemesisContext): Promise<void> {
  return repeat(context, 'all disks slow', (_, ms) => slowDown(context, context.cluster.ids, SLOW_FLUSH_MS, ms), true);
}

export function killAndSlowDisks(context: NemesisContext): Promise<void> {
  const hold: Hold = async (victim, ms) => {
    const [evidence] = await Promise.all([
      slowDown(context, peersOf(context, victim), SLOW_FLUSH_MS, ms),
      context.cluster.kill(victim),
    ]);
    return evidence;
  };
  return repeat(context, 'one killed, other disks slow', hold, true);
}

export function starveBroker(context: NemesisContext): Promise<void> {
  const { cluster } = context;
  return repeat(context, 'starved broker', async (victim, ms) => {
    let stops = 0;
    for (const endMs = performance.now() + ms; performance.now() < endMs; await context.sleep(STARVED.runningMs)) {
      cluster.pause(victim);
      await context.sleep(STARVED.stoppedMs);
      if (cluster.isPaused(victim)) stops++;
      cluster.resume(victim);
    }
    return stops > 0 ? `it was stopped ${stops} times` : undefined;
  });
}

/** The process is stopped first and killed only at the end, because its kernel would close its connections. */
export function vanishHost(context: NemesisContext): Promise<void> {
  const { cluster } = context;
  return repeat(context, 'vanished host', async (victim, ms) => {
    cluster.pause(victim);
    cluster.clientLink(victim).setRules({ up: { held: true }, down: { held: true } });
    for (const peer of peersOf(context, victim)) cluster.cut(victim, peer);
    const evidence = await heldDuring(context, ms);
    await cluster.kill(victim);
    cluster.clientLink(victim).reset();
    for (const peer of peersOf(context, victim)) cluster.resetLink(victim, peer);
    return evidence;
  });
}

/** Cuts one direction between a broker and `count` of its peers. The direction changes each time. */
export function cutOneWayFrom(context: NemesisContext, count: number): Promise<void> {
  const { cluster, random } = context;
  let isDeaf = random.chance(0.5);
  return repeat(context, 'one-way cut', (victim, ms) => {
    isDeaf = !isDeaf;
    for (const peer of random.shuffle(peersOf(context, victim)).slice(0, count)) {
      if (isDeaf) cluster.setLink(peer, victim, { held: true });
      else cluster.setLink(victim, peer, { held: true });
    }
    return heldDuring(context, ms);
  });
}
