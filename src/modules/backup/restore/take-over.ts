/**
 * Makes a restored cluster the owner of the backups that it descends from. The clusters that wrote them are considered
 * permanently lost, and reject writes if they come back.
 */

import type { TakeOverResult } from '../../../admin-api/restore.ts';
import type { TakenOverBackup } from '../../../broker/cluster/metadata/ownership-state.ts';
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import { BackupFolder } from '../../bucket/backup-folder.ts';
import { becomeOwner, type Owner, readOwner, TakenOverError, timeOf } from '../../bucket/ownership.ts';
import type { RestoreParts } from './restore-parts.ts';

type Target = Pick<TakenOverBackup, 'address' | 'clusterId'>;

const CHANGE_TIMEOUT_MS = 30_000;

export class TakeOver {
  readonly #parts: Pick<RestoreParts, 'openStore' | 'controller' | 'time' | 'environment' | 'log'>;

  constructor(parts: Pick<RestoreParts, 'openStore' | 'controller' | 'time' | 'environment' | 'log'>) {
    this.#parts = parts;
  }

  /** Rejects with a user-facing error if a third cluster owns the backup. */
  async check(folder: BackupFolder, clusterId: string): Promise<void> {
    const owner = await readOwner(folder);
    if (owner === undefined || owner.clusterId === clusterId || this.#isOwn(owner)) return;
    throw new Error(refusalOf(clusterId, owner));
  }

  /** Safe to interrupt and retry. `insteadOf` is a cluster that took over earlier and is lost too. */
  async run(insteadOf?: string): Promise<TakeOverResult> {
    const { image } = this.#parts.controller;
    const { restored, ownership } = image;
    if (restored === undefined) {
      throw new Error('This cluster was not restored from a backup, so there is nothing to take over');
    }
    const { address, clusterId } = restored;
    const before = new Set([clusterId, insteadOf]);
    const first = await this.#take({ address, clusterId }, before);
    // Also take the backups that the old cluster had taken over.
    for (const backup of ownership.takenOver) {
      if (backup.clusterId !== clusterId && !this.#isOwn(backup.owner)) await this.#take(backup, before);
    }
    return { clusterId, address, sinceMs: first.sinceMs };
  }

  async #take({ address, clusterId }: Target, before: ReadonlySet<string | undefined>): Promise<Owner> {
    const { openStore, controller, time, environment, log } = this.#parts;
    const { store, prefix } = await openStore(address);
    const folder = new BackupFolder(store, prefix, clusterId);
    const next = { clusterId: controller.image.clusterId, sinceMs: Math.floor(time.stampNowMs()) };
    const owner = await becomeOwner(folder, environment, next, (other) => before.has(other.clusterId)).catch(
      (error: unknown) => {
        throw error instanceof TakenOverError ? new Error(refusalOf(clusterId, error.owner)) : error;
      },
    );
    const known = controller.image.ownership.takenOver.find((backup) => backup.clusterId === clusterId);
    if (known?.owner.number === owner.number) return owner;
    const backup = { address, clusterId, owner, isRemoved: false };
    const executed = await controller.changes.execute<'backupTakenOver'>(
      { kind: 'backupTakenOver', backup },
      CHANGE_TIMEOUT_MS,
    );
    if (executed.kind === 'timedOut') throw new Error(`${executed.reason}. It is safe to retry`);
    const { errorCode, errorMessage } = executed.result;
    if (errorCode !== ErrorCode.NONE) throw new Error(errorMessage ?? 'The cluster rejected the take-over');
    log.info({ clusterId, address }, 'This cluster took over from another one');
    return owner;
  }

  #isOwn({ clusterId }: Pick<Owner, 'clusterId'>): boolean {
    return clusterId === this.#parts.controller.image.clusterId;
  }
}

function refusalOf(clusterId: string, owner: Owner): string {
  return `Cluster ${owner.clusterId} took over from cluster ${clusterId} at ${timeOf(owner)}. Only one cluster can take over, so this one remains a copy`;
}
