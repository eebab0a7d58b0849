/** Prepares a restore: checks that every broker can read the backup and has space, and holds the recovery point. */

import { definePeerService, json } from '../../../broker/calls/peer-service.ts';
import type { ClusterController } from '../../../broker/cluster/controller/cluster-controller.ts';
import type { BackupOrigin } from '../../../broker/cluster/metadata/restored-from.ts';
import type { RaftGroups } from '../../../raft/raft-group.ts';
import type { Environment } from '../../../std/environment.ts';
import type { Log } from '../../../std/log.ts';
import type { OpenStore } from '../../../std/object-store.ts';
import { ObjectStoreError } from '../../../std/object-store.ts';
import { BackupFolder } from '../../bucket/backup-folder.ts';
import { pointKey } from '../../bucket/backup-keys.ts';
import { holdPoint, releasePoint } from '../points/holds.ts';
import type { FoundPoint } from '../points/restorable-point.ts';

export interface BackupAccessOptions {
  readonly openStore: OpenStore;
  readonly controller: ClusterController;
  readonly raft: RaftGroups;
  readonly environment: Environment;
  readonly log: Log;
  /** disk.free.min.bytes */
  readonly freeBytesMin: number;
}

interface PointPlace {
  readonly address: string;
  readonly clusterId: string;
  readonly point: number;
}

interface Seen {
  /** The size of the recovery point's object, if the broker finds it. */
  readonly sizeBytes?: number | undefined;
  readonly freeBytes: number;
}

export const SEES_POINT = definePeerService({
  name: 'restore.sees',
  request: json<PointPlace>(),
  response: json<Seen>(),
});

const REQUEST_TIMEOUT_MS = 30_000;

export class BackupAccess {
  readonly #options: BackupAccessOptions;

  constructor(options: BackupAccessOptions) {
    this.#options = options;
    SEES_POINT.serve(options.raft, (place) => this.#sees(place));
  }

  /** Each broker reads the backup itself, and needs space for its share of `storedBytes`. */
  async checkBrokers({ folder, point }: FoundPoint, address: string, storedBytes: number): Promise<void> {
    const { controller, raft, freeBytesMin } = this.#options;
    const question = { address, clusterId: point.clusterId, point: point.number };
    const expected = await folder.store.sizeOf(folder.keyOf(pointKey(point.number)));
    const brokers = controller.liveBrokers();
    const shareBytes = storedBytes / brokers.length;
    await Promise.all(
      brokers.map(async (broker) => {
        const { sizeBytes, freeBytes } = await SEES_POINT.call(raft, broker, question, REQUEST_TIMEOUT_MS).catch(
          (error: Error) => {
            throw new Error(`Broker ${broker} cannot read ${address}: ${error.message}`);
          },
        );
        if (sizeBytes !== expected) {
          throw new Error(
            `Broker ${broker} cannot find recovery point ${point.number} at ${address}: all brokers need access`,
          );
        }
        if (freeBytes - freeBytesMin >= shareBytes) return;
        throw new Error(
          `Broker ${broker} has ${freeBytes} bytes free, but needs about ${Math.ceil(shareBytes)} plus disk.free.min.bytes for its share of the backup`,
        );
      }),
    );
  }

  /** Keeps the point's data from expiring. `name` must be unique to this restore. False if the backup is read-only. */
  async hold({ folder, point }: FoundPoint, name: string): Promise<boolean> {
    const { environment, log } = this.#options;
    try {
      await holdPoint(folder, environment, name, point);
      return true;
    } catch (error) {
      if (!(error instanceof ObjectStoreError) || error.kind === 'unavailable') throw error;
      log.warn(
        { reason: error.message },
        'The backup is read-only for this cluster, so the recovery point may expire before it is fully copied',
      );
      return false;
    }
  }

  async release({ address, clusterId }: Pick<BackupOrigin, 'address' | 'clusterId'>, name: string): Promise<void> {
    const { store, prefix } = await this.#options.openStore(address);
    try {
      await releasePoint(new BackupFolder(store, prefix, clusterId), name);
    } catch (error) {
      // A read-only backup has no hold to release.
      if (!(error instanceof ObjectStoreError) || error.kind === 'unavailable') throw error;
    }
  }

  async #sees({ address, clusterId, point }: PointPlace): Promise<Seen> {
    const { openStore, environment } = this.#options;
    const { store, prefix } = await openStore(address);
    const folder = new BackupFolder(store, prefix, clusterId);
    const { freeBytes } = await environment.disk.space();
    return { sizeBytes: await store.sizeOf(folder.keyOf(pointKey(point))), freeBytes };
  }
}
