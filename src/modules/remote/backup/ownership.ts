/**
 * Whose a backup is. It belongs to the cluster whose id it has, until another one that was restored from it takes over: each such change is
 * an object `owners/NUMBER`, numbered without gaps, and the highest number counts. Only one can create it, and nobody ever removes it, so
 * that a cluster that comes back finds it, however late.
 */
import { assert } from '../../../std/assert.ts';
import { createObject } from '../../../std/create-object.ts';
import type { Environment } from '../../../std/environment.ts';
import { BackupDamageError, type BackupFolder } from './backup-folder.ts';
import { ownerKey } from './backup-keys.ts';

export interface Owner {
  readonly number: number;
  readonly clusterId: string;
  /** By the clock of that cluster. */
  readonly sinceMs: number;
}

/** Another cluster has the backup. */
export class TakenOverError extends Error {
  override name = 'TakenOverError';
  readonly owner: Owner;

  constructor(owner: Owner, message: string) {
    super(message);
    this.owner = owner;
  }
}

/** More points than one owner can ever make. */
const POINTS_PER_OWNER = 1e9;
const OWNERS_MAX = 999;

/** Behind one that is known. Undefined: nobody ever took it over. */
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

/** Whoever asks twice gets the same answer. `mayFollow`: false for an owner that stays; then it rejects with a {@link TakenOverError}. */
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
    // Perhaps somebody else was faster: the object says who.
    await createObject({ ...environment, store: folder.store }, folder.keyOf(ownerKey(number)), content);
    owner = await readOwner(folder, owner);
  }
}

/**
 * The first point that an owner makes. It follows from none of those before: whoever had the backup meanwhile may have removed what they
 * name, or be about to.
 */
export function firstPointOf(owner: Owner | undefined): number {
  return owner === undefined ? 0 : owner.number * POINTS_PER_OWNER;
}

/** For people. */
export function timeOf({ sinceMs }: Pick<Owner, 'sinceMs'>): string {
  return new Date(sinceMs).toISOString();
}

function decodeOwner(content: Uint8Array, address: string): Omit<Owner, 'number'> {
  try {
    const { clusterId, sinceMs } = JSON.parse(Buffer.from(content).toString()) as Partial<Owner>;
    if (typeof clusterId === 'string' && Number.isSafeInteger(sinceMs)) return { clusterId, sinceMs: sinceMs! };
  } catch {
    // As below.
  }
  throw new BackupDamageError(`${address} does not say whose the backup is`);
}
