/** Kills brokers at each step of a transaction. */
import { once } from 'node:events';
import type { NemesisContext } from './nemesis.ts';

const READY_TIMEOUT_MS = 30_000;
const REACH_TIMEOUT_MS = 15_000;
/** EndTxn stands for three steps: the decision, its markers, and the note that all of them are written. */
const STEPS = ['InitProducerId', 'AddPartitionsToTxn', 'Produce', 'TxnOffsetCommit', 'EndTxn', 'EndTxn', 'EndTxn'];
const STEP_MS_MAX = 10;

/** Kills the broker that has just been sent a request, or another one, or all: for each kind of request in turn. */
export async function killAtSteps(context: NemesisContext): Promise<void> {
  const { cluster, random, transactional } = context;
  for (let turn = random.below(STEPS.length); context.hasTime; turn++) {
    const step = STEPS[turn % STEPS.length]!;
    const signal = AbortSignal.timeout(REACH_TIMEOUT_MS);
    const [broker] = await once(transactional.requests, step, { signal }).catch(() => []);
    if (broker === undefined) continue;
    const asked = cluster.ids.find((id) => cluster.kafkaPort(id) === broker.port)!;
    const victims = random.pick([[asked], [random.pick(cluster.ids)], cluster.ids]);
    const afterMs = random.below(STEP_MS_MAX);
    await context.sleep(afterMs);
    const kill = async (): Promise<string> => {
      await cluster.kill(...victims);
      await context.sleepBetween(0, 1_000);
      await Promise.all(victims.map((id) => cluster.restart(id)));
      return `killed ${afterMs} ms after broker ${asked} was sent ${step}`;
    };
    await context.fault(`kill in ${step}`, victims, kill, { recoverFrom: victims.length > 1 ? 'end' : 'begin' });
    await context.awaitReady(READY_TIMEOUT_MS);
    await context.sleepBetween(1_000, 2_000);
  }
}
