/**
 * The cluster's verdict on a broker whose id belongs to another store. A broker with a new disk and a second broker
 * with a copied `node.id` look the same, so members check which store responds at the owner's last address.
 */
import type { BrokerId } from '../../std/brands.ts';
import { fromHex } from '../../std/hex.ts';
import { IdentityError } from './identity-error.ts';

/**
 * examining: unknown, ask again. taken: another store responds at the owner's address. absent: nothing responds there,
 * so the owner may return. retired: the caller's store was permanently replaced.
 */
export const CLAIM_VERDICTS = ['examining', 'taken', 'absent', 'retired'] as const;
export type ClaimVerdict = (typeof CLAIM_VERDICTS)[number];

export interface StoreClaim {
  readonly verdict: ClaimVerdict;
  /** The store that has the broker id. Hex. */
  readonly ownerStoreId: string;
  /** The owner's last address. */
  readonly address: { readonly host: string; readonly port: number };
}

export function examining(storeId: string): StoreClaim {
  return { verdict: 'examining', ownerStoreId: storeId, address: { host: '', port: 0 } };
}

/** This process must end: the cluster has another store under its broker id. */
export class StoreRefusedError extends IdentityError {
  override name = 'StoreRefusedError';
}

/** The cluster has continued without this store, which must never take part again. */
export class StoreRetiredError extends StoreRefusedError {
  override name = 'StoreRetiredError';
}

/** The store id as it appears in meta.properties and in messages. */
export function directoryId(storeId: string): string {
  return Buffer.from(fromHex(storeId)).toString('base64url');
}

/** Why broker `own` cannot join, and the remedy. Undefined while there is no verdict. */
export function claimProblem(own: BrokerId, { verdict, ownerStoreId, address }: StoreClaim): string | undefined {
  const place = `${address.host}:${address.port}`;
  const directory = directoryId(ownerStoreId);
  switch (verdict) {
    case 'examining':
      return undefined;
    case 'taken':
      return `node.id=${own} is taken: broker ${own} of this cluster is running at ${place} (raft.listener). Give this broker a unique node.id and set log.dirs to a new directory`;
    case 'absent':
      return `node.id=${own} belongs to a broker with another data directory (directory.id=${directory}), which was at ${place} and is not responding. If the id is a mistake, give this broker a unique node.id and set log.dirs to a new directory. If that directory is lost for good, start this broker with replaced.directory.id=${directory}`;
    case 'retired':
      return `The data directory (log.dirs) of broker ${own} is not part of the cluster any more: it was replaced or declared lost, or the broker was unregistered. It needs a new node.id if another broker has this one`;
  }
}
