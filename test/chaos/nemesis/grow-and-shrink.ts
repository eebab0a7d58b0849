/** Shrinks a cluster from five brokers to three and grows it again with `flotilla`, under faults. */
import { rmSync } from 'node:fs';
import { flotillaProcess } from '../../support/flotilla-process.ts';
import type { NemesisContext } from './nemesis.ts';

const WHOLE_TIMEOUT_MS = 60_000;

/** Ends with three. The two that left have empty directories, so healing makes them new brokers. */
export async function growAndShrink(context: NemesisContext): Promise<void> {
  let absent = await shrink(context);
  do {
    for (const id of absent) await context.cluster.restart(id);
    await whileHarmed(context, context.cluster.ids, async () => {
      const output = await operate(context, ['rebalance']);
      if (/holds 0 replicas$/m.test(output)) context.failures.push(`A new broker got no replicas: ${output}`);
    });
    if (!(await context.awaitFullyReplicated(WHOLE_TIMEOUT_MS))) throw new Error(await context.reasonsNotReady());
    absent = await shrink(context);
  } while (context.hasTime);
}

async function shrink(context: NemesisContext): Promise<readonly number[]> {
  const { cluster, random } = context;
  const leaving = random.shuffle(cluster.ids).slice(0, 2);
  for (const id of leaving) {
    const others = cluster.alive.filter((other) => other !== id);
    const obey = (text: string): void => {
      if (text.includes('Stop it now')) void cluster.kill(id);
    };
    await whileHarmed(context, others, () => operate(context, ['decommission', `${id}`], obey));
    rmSync(cluster.dataDirectory(id), { recursive: true });
  }
  return leaving;
}

async function operate(context: NemesisContext, args: string[], onOutput?: (text: string) => void): Promise<string> {
  const { output, code } = await flotillaProcess(context.cluster, [...args, '--timeout', '60'], onOutput);
  const said = `flotilla ${args.join(' ')}: ${output.trim().replaceAll('\n', '; ')}`;
  if (code !== 0) throw new Error(said);
  context.notes.push(said);
  return output;
}

async function whileHarmed(
  context: NemesisContext,
  ids: readonly number[],
  act: () => Promise<unknown>,
): Promise<void> {
  let isDone = false;
  const acting = act().finally(() => {
    isDone = true;
  });
  // Its failure is thrown below, when the last fault has been healed.
  acting.catch(() => undefined);
  do {
    await context.sleepBetween(300, 1_200);
    await harm(context, context.random.pick(ids));
  } while (!isDone);
  await acting;
}

function harm(context: NemesisContext, id: number): Promise<void> {
  const { cluster, random } = context;
  const isolate = (): void => {
    for (const other of cluster.ids) if (other !== id) cluster.cut(id, other);
  };
  const { kind, begin, end } = random.pick([
    { kind: 'kill', begin: () => cluster.kill(id), end: () => cluster.restart(id) },
    { kind: 'pause', begin: () => cluster.pause(id), end: () => cluster.resume(id) },
    { kind: 'isolate', begin: isolate, end: () => cluster.healLinks() },
  ]);
  return context.fault(`${kind} during moves`, [id], async () => {
    await begin();
    await context.sleepBetween(1_000, 3_000);
    const isOut = !(await cluster.isReady(id));
    await end();
    return isOut ? `broker ${id} did not serve` : undefined;
  });
}
