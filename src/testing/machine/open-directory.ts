import type { BrokerConfig } from '../../broker/config/broker-config.ts';
import { DirectoryLock } from '../../node/disk/directory-lock.ts';
import { NodeDisk } from '../../node/disk/node-disk.ts';
import { Store } from '../../raft/identity/store.ts';
import { brokerId } from '../../std/brands.ts';
import type { Disk } from '../../std/disk.ts';

/** Locks a broker's real data directory, unless it holds somebody else's files. */
export async function openDirectory(config: BrokerConfig): Promise<{ disk: Disk; close(): Promise<void> }> {
  const disk = await NodeDisk.open(config['log.dirs']);
  await Store.check(disk, brokerId(config['node.id']));
  const lock = await DirectoryLock.acquire(config['log.dirs']);
  return {
    disk,
    async close() {
      await disk.close();
      await lock.release();
    },
  };
}
