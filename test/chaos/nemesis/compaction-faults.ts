/** Faults that could bring a deleted key back. */
import type { NemesisContext } from './nemesis.ts';

const READY_TIMEOUT_MS = 60_000;

/** Keeps a broker offline far beyond tombstone retention, then has it take over from each of the others. */
export async function stayAwayAndLead(context: NemesisContext): Promise<void> {
  const { cluster, random } = context;
  while (context.hasTime) {
    await context.sleepBetween(4_000, 6_000);
    for (const [turn, broker] of random.shuffle(cluster.ids).entries()) {
      const awayMs = turn === 0 ? random.between(8_000, 12_000) : 1_500;
      await context.fault(turn === 0 ? 'long absence' : 'kill', [broker], async () => {
        await cluster.kill(broker);
        await context.sleep(awayMs);
        await cluster.restart(broker);
        return `broker ${broker} was gone for ${awayMs} ms`;
      });
      await context.awaitFullyReplicated(READY_TIMEOUT_MS);
    }
  }
}
