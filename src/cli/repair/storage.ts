/** `flotilla storage` changes the files of stopped brokers. Its code is loaded late, as it includes the broker's. */
import type { Command } from 'commander';
import { isFinalError, type KafkaClient } from '../../client/kafka-client.ts';
import { confirmCanDoWithout } from '../../client/operations/can-do-without.ts';
import type { ClusterCheck } from '../../offline-commands/set-aside.ts';
import type { withStoppedBrokers } from '../../offline-commands/stopped-brokers.ts';
import { messageOf } from '../../std/message-of.ts';
import { addConnectionOptions, type ConnectionOptions, withClient } from '../connection-options.ts';
import { wholeNumber } from '../option-values.ts';
import { print } from '../terminal.ts';

export const withStopped: typeof withStoppedBrokers = async (...args) =>
  (await import('../../offline-commands/stopped-brokers.ts')).withStoppedBrokers(...args);

export function addStorageCommands(program: Command): void {
  const storage = program.command('storage').description('change the files of stopped brokers on this machine');
  const command = (name: string, description: string): Command =>
    storage.command(name).description(description).argument('<FILE>', "the brokers' properties file");

  addConnectionOptions(command('set-aside', "move a broker's data aside, if the rest of the cluster has it"))
    .option('--broker <ID>', 'only this broker of the host', wholeNumber(0))
    .option('--force', 'do not ask the cluster, although these files may be the only copy of records')
    .action(async (file: string, options: ConnectionOptions & { broker?: number; force?: true }) => {
      const { setAside } = await import('../../offline-commands/set-aside.ts');
      const check: ClusterCheck = async (ids, clusterIds) => {
        if (options.force) return;
        await withClient(options, (client) => confirmCanDoWithout(client, ids, clusterIds)).catch((error: unknown) => {
          throw new Error(
            `${messageOf(error)}\nNothing was moved, because these files may be the only copy of acknowledged records. The other brokers must be running, and -b must name one. If they cannot start, or a partition has no other replica, see docs/recovery.md`,
          );
        });
      };
      await withStopped(file, options.broker, (brokers) => setAside(brokers, check, print));
    });

  command('move-wal', 'move the WALs of all brokers to where the properties now expect them')
    .option('--from <DIRECTORY>', 'the former wal.dir (default: the folder wal in log.dirs)')
    .action(async (file: string, { from }: { from?: string }) => {
      const { relocateWals } = await import('../../offline-commands/relocate-wal.ts');
      await withStopped(file, undefined, (brokers) => relocateWals(brokers, from, print));
    });

  command('copy-segments', "copy a partition's missing or truncated segment files from another replica")
    .argument('<FOLDER>', "a copy of the other replica's folder")
    .action(async (file: string, folder: string) => {
      const { copySegments } = await import('../../offline-commands/copy-segments.ts');
      await withStopped(file, undefined, (brokers) => copySegments(brokers, folder, print));
    });

  addConnectionOptions(
    command('accept-snapshot', 'let a cluster start from volume snapshots of all its brokers'),
  ).action(async (file: string, options: ConnectionOptions) => {
    const { acceptSnapshot } = await import('../../offline-commands/accept-snapshot.ts');
    const check: ClusterCheck = (_, clusterIds) => withClient(options, (client) => refuseRunning(client, clusterIds));
    await withStopped(file, undefined, (brokers) => acceptSnapshot(brokers, check, print));
  });
}

async function refuseRunning(client: KafkaClient, clusterIds: readonly string[]): Promise<void> {
  const metadata = await client.metadata([]).catch((error: unknown) => {
    if (isFinalError(error)) throw error;
  });
  if (!metadata?.clusterId || !clusterIds.includes(metadata.clusterId)) return;
  throw new Error(
    `Cluster ${metadata.clusterId} is running, and may have newer records than this snapshot. To get them, use flotilla storage set-aside. To restore all brokers from snapshots, stop them all first`,
  );
}
