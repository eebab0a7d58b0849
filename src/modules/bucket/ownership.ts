/**
 * A backup belongs to the cluster that created it, until a restored cluster takes over. Each change of owner is an
 * object `owners/NUMBER`, numbered consecutively, and the highest number wins. Only one cluster can create each object.
 * They are never deleted, so a cluster finds them however late it comes back.
 */
import { assert } from '../../std/assert.ts';
import { createObject } from '../../std/create-object.ts';
import type { Environment } from '../../std/environment.ts';
import { BackupDamageError, type BackupFolder } from './backup-folder.ts';
import { ownerKey } from './backup-keys.ts';

export interface Owner {
  readonly number: number;
  readonly clusterId: string;
  /** By the owner's clock. */
  readonly sinceMs: number;
}

/** Another cluster owns the backup. */
export class TakenOverError extends Error {
  override name = 'TakenOverError';
  readonly owner: Owner;

  constructor(owner: Owner, message: string) {
    super(message);
    this.owner = owner;
  }
}

/** More points than one owner can ever create. */
const POINTS_PER_OWNER = 1e9;
const OWNERS_MAX = 999;

/** Reads the newest owner, starting after `known`. Undefined if the backup was never taken over. */
export async function readOwner(folder: BackupFolder, known?: Owner): Promise<Owner | undefined> {
  let owner = known;
  for (;;) {
    const number = (owner?.number ?? 0) + 1;
    const key = folder.keyOf(ownerKey(number));
    const content = await folder.store.read(key);
    if (content === undefined) return owner;
    owner = { number, ...decodeOwner(content, folder.addressOf(ownerKey(number))) };
  }
}

/** Idempotent. Rejects with a {@link TakenOverError} if `mayFollow` is false for the current owner. */
export async function becomeOwner(
  folder: BackupFolder,
  environment: Pick<Environment, 'timers' | 'random'>,
  next: Omit<Owner, 'number'>,
  mayFollow: (owner: Owner) => boolean,
): Promise<Owner> {
  const content = [Buffer.from(JSON.stringify({ clusterId: next.clusterId, sinceMs: next.sinceMs }))];
  let owner = await readOwner(folder);
  for (;;) {
    if (owner?.clusterId === next.clusterId) return owner;
    if (owner !== undefined && !mayFollow(owner)) {
      throw new TakenOverError(owner, `Cluster ${owner.clusterId} took over the backup at ${timeOf(owner)}`);
    }
    const number: number = (owner?.number ?? 0) + 1;
    assert(number <= OWNERS_MAX, `${folder.addressOf('')} was taken over too often`);
    // Another cluster may win the race, so the owner is read back.
    await createObject({ ...environment, store: folder.store }, folder.keyOf(ownerKey(number)), content);
    owner = await readOwner(folder, owner);
  }
}

/**
 * The number of an owner's first point. That point builds on no earlier one, because the previous owner may have
 * deleted their objects, or may be about to.
 */
export function firstPointOf(owner: Owner | undefined): number {
  return owner === undefined ? 0 : owner.number * POINTS_PER_OWNER;
}

export function timeOf({ sinceMs }: Pick<Owner, 'sinceMs'>): string {
  return new Date(sinceMs).toISOString();
}

function decodeOwner(content: Uint8Array, address: string): Omit<Owner, 'number'> {
  try {
    const { clusterId, sinceMs } = JSON.parse(Buffer.from(content).toString()) as Partial<Owner>;
    if (typeof clusterId === 'string' && Number.isSafeInteger(sinceMs)) return { clusterId, sinceMs: sinceMs! };
  } catch {
    // Reported below.
  }
  throw new BackupDamageError(`${address} does not contain a valid backup owner`);
}
