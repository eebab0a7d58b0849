import { CommandRefusal } from '../../admin-api/command-refusal.ts';
import type { Export } from '../../admin-api/lake.ts';
import { LAKE } from '../../admin-api/lake.ts';
import type { KafkaClient } from '../kafka-client.ts';
import { runCommand } from './run-command.ts';

export interface BrokerExports {
  readonly exports: readonly Export[];
  /** Why the broker cannot export at all. */
  readonly obstacle?: string;
}

export async function exportsOf(client: KafkaClient, broker: number): Promise<BrokerExports> {
  return runCommand(client, LAKE.status, {}, broker).catch((error: unknown) => {
    if (error instanceof CommandRefusal) return { exports: [], obstacle: error.message };
    throw error;
  });
}
