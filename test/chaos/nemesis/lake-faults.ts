/** Faults for the Iceberg export and its servers. */
import type { NemesisContext } from './nemesis.ts';
import { isolateByRole } from './network-faults.ts';
import { killByRole, pauseByRole } from './process-faults.ts';

/** Shorter than any fault, so that each happens once. */
const ONE_TURN_MS = 250;

/** Kills and freezes the server that keeps the tables, while {@link harmExporter} does the same to brokers. */
export async function harmServerAndExporter(context: NemesisContext): Promise<void> {
  const time = context.remainingMs;
  await Promise.all([harmServer(context.within(time)), harmExporter(context.within(time))]);
}

/** Kills and freezes the tiered storage server and any broker. */
export async function harmServerAndBrokers(context: NemesisContext): Promise<void> {
  const time = context.remainingMs;
  await Promise.all([harmServer(context.within(time)), harmBrokers(context.within(time))]);
}

async function harmBrokers(context: NemesisContext): Promise<void> {
  while (context.hasTime) {
    for (const harm of context.random.shuffle([killByRole, pauseByRole])) {
      if (context.hasTime) await harm(context.within(ONE_TURN_MS), ['leader', 'follower', 'metadata-leader', 'any']);
    }
  }
}

async function harmServer(context: NemesisContext): Promise<void> {
  const { lakeServer: server, random } = context;
  while (context.hasTime) {
    await context.sleepBetween(1_000, 4_000);
    await context.fault(`kill ${server.name}`, [], async () => {
      await server.kill();
      await context.sleepBetween(200, 3_000);
      await server.start();
      return `process of the ${server.name} was gone`;
    });
    await context.sleepBetween(1_000, 4_000);
    await context.fault(`freeze ${server.name}`, [], async () => {
      server.freeze();
      // Longer than some of the exporter's deadlines, and shorter than others.
      await context.sleep(random.between(500, 8_000));
      const isFrozen = server.isFrozen;
      server.thaw();
      return isFrozen ? `process of the ${server.name} was in state T` : undefined;
    });
  }
}

/** Kills, freezes and isolates the exporter, so that its successor starts while it may still be writing. */
export async function harmExporter(context: NemesisContext): Promise<void> {
  while (context.hasTime) {
    for (const harm of context.random.shuffle([killByRole, pauseByRole, isolateByRole])) {
      if (context.hasTime) await harm(context.within(ONE_TURN_MS), ['exporter']);
    }
  }
}
