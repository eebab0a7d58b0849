/** Faults of brokers that have `wal.dir`: volumes that are lost, swapped or old, and moves that are interrupted. */
import { cpSync, existsSync, mkdirSync, readdirSync, renameSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { ChaosCluster } from '../cluster/chaos-cluster.ts';
import type { NemesisContext } from './nemesis.ts';

const READY_TIMEOUT_MS = 60_000;

/** Relative to a broker's folder, beside `data`. The shim knows this name too. */
export const WAL_DIR = { 'wal.dir': 'wal' } as const;

export function walDirectory(cluster: ChaosCluster, broker: number): string {
  return join(dirname(cluster.dataDirectory(broker)), WAL_DIR['wal.dir']);
}

type Volume = 'data' | 'wal';
type Source = 'empty' | 'old' | 'foreign' | 'swapped';

const MISTAKES: readonly (readonly [Volume, Source, refusal: RegExp])[] = [
  ['data', 'empty', /\(log\.dirs\) has no meta\.properties/],
  ['wal', 'empty', /\(wal\.dir\) has no WAL/],
  ['data', 'swapped', /swap them back/],
  ['data', 'old', /\(log\.dirs\) is older than/],
  ['wal', 'old', /write-ahead log is older/],
  ['data', 'foreign', /each broker needs its own wal\.dir/],
  ['wal', 'foreign', /each broker needs its own wal\.dir/],
];

/** A broker must refuse each wrong volume. Then it gets the right one back, or loses both, as its message advises. */
export async function mixUpVolumes(context: NemesisContext): Promise<void> {
  const { cluster, random } = context;
  const mistakes = random.shuffle([...MISTAKES]);
  for (let round = 0; context.hasTime; round++) {
    const [volume, source, refusal] = mistakes[round % mistakes.length]!;
    const broker = await context.who(random.pick(['leader', 'any']));
    const pathOf = (id: number, which: Volume): string =>
      which === 'data' ? cluster.dataDirectory(id) : walDirectory(cluster, id);
    const path = pathOf(broker, volume);
    const wrong = source === 'swapped' ? pathOf(broker, 'wal') : `${path}-wrong`;
    await context.fault(`${source} ${volume} volume`, [broker], async () => {
      if (source === 'empty') mkdirSync(wrong);
      else if (source !== 'swapped') {
        const owner = source === 'old' ? broker : await context.who('any', { but: broker });
        await snapshot(context, owner, pathOf(owner, volume), wrong);
      }
      // A graceful stop records both positions, so that even the last second counts.
      await (source === 'old' ? cluster.stop(broker) : cluster.kill(broker));
      exchange(path, wrong);
      const message = await cluster.restart(broker).then(
        () => 'it started',
        (error: Error) => error.message,
      );
      if (!refusal.test(message))
        context.failures.push(`Broker ${broker} had a ${source} ${volume} volume: ${message}`);
      await cluster.kill(broker);
      exchange(path, wrong);
      if (source !== 'swapped') rmSync(wrong, { recursive: true });
      const isLost = random.chance(0.3);
      if (isLost) for (const which of ['data', 'wal'] as const) rmSync(pathOf(broker, which), { recursive: true });
      await cluster.restart(broker);
      return `it refused to start, and then got ${isLost ? 'two empty volumes' : 'the right one'}`;
    });
    await context.awaitReady(READY_TIMEOUT_MS);
    if (await context.awaitFullyReplicated(READY_TIMEOUT_MS)) continue;
    context.failures.push(`Broker ${broker} did not get its replicas back after a ${source} ${volume} volume`);
    return;
  }
}

/** An operator puts the WAL back into `log.dirs`. The broker loses power while it moves the WAL out again. */
export async function interruptMove(context: NemesisContext): Promise<void> {
  const { cluster, random } = context;
  while (context.hasTime) {
    const broker = await context.who(random.pick(['leader', 'any']));
    const inside = join(cluster.dataDirectory(broker), 'wal');
    const segmentsInside = (): number => readdirSync(inside).filter((name) => name.endsWith('.wal')).length;
    await context.fault('power loss in a move of the WAL', [broker], async () => {
      await cluster.kill(broker);
      cluster.losePower(broker, random.fork());
      if (existsSync(inside)) rmSync(inside, { recursive: true });
      renameSync(walDirectory(cluster, broker), inside);
      const control = cluster.control(broker);
      const segments = segmentsInside();
      control.set(random.pick(['dieBeforeSync', 'dieAfterSync', 'dieInWrite']), random.between(2, 2 * segments + 6));
      await cluster.restart(broker).catch(() => undefined);
      await cluster.kill(broker);
      control.heal();
      cluster.losePower(broker, random.fork());
      const left = segmentsInside();
      await cluster.restart(broker);
      if (segmentsInside() > 0) context.failures.push(`Broker ${broker} left a part of its WAL in log.dirs`);
      return left > 0 ? `${left} of ${segments} segments were still in log.dirs` : undefined;
    });
    await context.awaitReady(READY_TIMEOUT_MS);
    await context.sleepBetween(500, 1_500);
  }
}

/** Copies a volume of a running broker, which then moves on. */
async function snapshot(context: NemesisContext, broker: number, from: string, to: string): Promise<void> {
  context.cluster.pause(broker);
  // Writes that are under way end first.
  await context.sleep(100);
  cpSync(from, to, { recursive: true });
  context.cluster.resume(broker);
  await context.sleepBetween(1_000, 2_000);
}

function exchange(some: string, other: string): void {
  renameSync(some, `${some}-aside`);
  renameSync(other, some);
  renameSync(`${some}-aside`, other);
}
