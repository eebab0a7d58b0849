import { addressOf } from '../client/kafka-client.ts';
import type { ConnectionOptions } from './connection-options.ts';
import { confirm } from './terminal.ts';

export type DeletionOptions = ConnectionOptions & { readonly yes: boolean };

export const YES_OPTION = ['--yes', 'do not ask, even on a terminal', false] as const;

/** Asks a person at a terminal, and names the cluster: it may come from a file or a variable. Throws at a no. */
export async function confirmDeletion(what: string, { bootstrapServer, yes }: DeletionOptions): Promise<void> {
  if (yes || (await confirm(`Delete ${what} from the cluster at ${bootstrapServer.map(addressOf).join()}?`))) return;
  throw new Error('Nothing was deleted');
}
