/**
 * Messages that forward a metadata change to the controller. Every change is safe to retry after an unknown outcome.
 * For example, the forwarding broker chooses the ids of new topics, and deletes topics by id.
 */
import type { Client } from '../../security/authorizer.ts';
import type { Principal } from '../../security/principal.ts';
import type { ChangeDefinition } from '../changes/change-definition.ts';
import type { CHANGES } from '../changes/changes.ts';

type Definition = (typeof CHANGES)[number];
type ChangeIn<D> = D extends ChangeDefinition<infer Change, infer _Result, infer _Command> ? Change : never;
type ResultIn<D> = D extends ChangeDefinition<infer _Change, infer Result, infer _Command> ? Result : never;

export type MetadataChange = ChangeIn<Definition>;

export type ChangeResults = { readonly [D in Definition as ChangeIn<D>['kind']]: ResultIn<D> };

export type ChangeKind = MetadataChange['kind'];
export type ChangeOf<Kind extends ChangeKind> = Extract<MetadataChange, { kind: Kind }>;

export type ChangeReply<Kind extends ChangeKind = ChangeKind> =
  /** The change is in every image from `index` on. */
  | { readonly kind: 'done'; readonly index: number; readonly result: ChangeResults[Kind]; readonly waitMs?: number }
  /** Nothing was written, because the client exceeded its quota. */
  | { readonly kind: 'throttled'; readonly waitMs: number; readonly reason: string }
  /** Nothing was written. */
  | { readonly kind: 'refused'; readonly reason: string }
  /** Retry with `isRepeat`. */
  | { readonly kind: 'unknown'; readonly reason: string };

export interface ChangeRequest {
  readonly change: MetadataChange;
  /** An earlier attempt may have taken effect. */
  readonly isRepeat: boolean;
  /** The client to authorize. Undefined if no ACL check is needed. */
  readonly asker?: Client | undefined;
  readonly payer?: Payer | undefined;
  readonly timeoutMs: number;
}

/** The client whose `controller_mutation_rate` is charged for created and deleted partitions. */
export interface Payer {
  readonly principal: Principal;
  readonly clientId: string;
  /** Reject above the quota. Older clients do not know that error, so they succeed and are throttled afterwards. */
  readonly isStrict: boolean;
}

/** Further changes are rejected, and the forwarding broker retries them. */
export const CHANGES_QUEUED_MAX = 1000;
