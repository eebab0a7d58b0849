import type { BrokerConfig } from '../broker/config/broker-config.ts';
import type { ProcessSources } from '../broker/metrics/metric-sources.ts';
import type { RetryingDisk } from '../broker/replicas/retrying-disk.ts';
import type { SpaceWatcher } from '../broker/replicas/space-watcher.ts';
import type { Disk } from '../std/disk.ts';
import type { BrokerMachine } from './broker-machine.ts';
import type { ClientFront } from './client-front.ts';
import type { Shutdown } from './shutdown.ts';
import type { WalVolume } from './wal-volume.ts';

/** What all phases of a broker's start share. */
export interface StartContext {
  readonly config: BrokerConfig;
  /** Writes to its disk wait for free space. Those to `rawDisk` fail instead. */
  readonly machine: BrokerMachine & { readonly disk: RetryingDisk };
  readonly rawDisk: Disk;
  /** Watches the data directory, which is the only place where deleting records frees space. */
  readonly space: SpaceWatcher;
  /** Undefined without `wal.dir`. */
  readonly walVolume: WalVolume | undefined;
  /** One of the volumes is too full to accept records. */
  isDiskFull(): boolean;
  readonly front: ClientFront;
  readonly processSources: ProcessSources;
  readonly shutdown: Shutdown;
  /** The broker cannot continue, and its process has to end without a graceful stop. */
  fail(error: unknown): void;
}
