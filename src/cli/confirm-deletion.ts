import { addressOf } from '../client/kafka-client.ts';
import type { ConnectionOptions } from './connection-options.ts';
import { confirm } from './terminal.ts';

export type DeletionOptions = ConnectionOptions & { readonly yes: boolean };

export const YES_OPTION = ['--yes', 'do not ask for confirmation', false] as const;

/** Asks on a terminal, and throws if declined. Names the cluster, since that may come from a file or a variable. */
export async function confirmDeletion(what: string, { bootstrapServer, profile, yes }: DeletionOptions): Promise<void> {
  const cluster = `${profile ?? 'the cluster'} at ${bootstrapServer.map(addressOf).join()}`;
  if (yes || (await confirm(`Delete ${what} from ${cluster}?`))) return;
  throw new Error('Nothing was deleted');
}
