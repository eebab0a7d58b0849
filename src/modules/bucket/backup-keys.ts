/**
 * Object keys of a backup. Each object is created once and never changed.
 *
 *     CLUSTER/points/000000004711                           a recovery point, numbered consecutively (`point.ts`)
 *     CLUSTER/data/000000004711/pack-BROKER-RANDOM          states and small extents from one broker
 *     CLUSTER/data/000000004711/log-TOPIC-PARTITION-RANDOM  one large extent
 *     CLUSTER/data/000000004711/schemas-RANDOM              the schema registry's state
 *     CLUSTER/data/000000004711/list-TOPIC-PARTITION-RANDOM old extents of a row (`extent-list.ts`), also as NAME.copy
 *     CLUSTER/deleted/NAME/000000004711-TOPIC               the last point with a deleted topic (`deleted-topics.ts`)
 *     CLUSTER/superseded/000000004711                       the last point with records lost in a recovery or rollback
 *     CLUSTER/damaged/KEY                                   an object with corrupt bytes (`corrupt-objects.ts`)
 *     CLUSTER/holds/NAME                                    keeps a point or its data from expiring (`holds.ts`)
 *     CLUSTER/owners/00000001                               the cluster that took over (`ownership.ts`)
 *     CLUSTER/tier/TOPIC/PARTITION/NAME                     tiered records, owned by their partition
 *     CLUSTER/tier/TOPIC/PARTITION/lists/NAME               a list of tiered objects, also owned by the partition
 *
 * CLUSTER and TOPIC are ids. The number in a data key is that of the first point that can refer to the object.
 */
import { toHex } from '../../std/hex.ts';

export const POINTS = 'points/';
export const DATA = 'data/';
export const HOLDS = 'holds/';
export const DAMAGED = 'damaged/';
export const DELETED = 'deleted/';
export const SUPERSEDED = 'superseded/';
export const OWNERS = 'owners/';
export const TIER = 'tier/';
const DIGITS = 12;
const OWNER_DIGITS = 8;

export interface PartitionId {
  readonly topicId: string;
  readonly partition: number;
}

/** A partition's key in maps. */
export function nameOf({ topicId, partition }: PartitionId): string {
  return `${topicId}-${partition}`;
}

export function pointKey(number: number): string {
  return POINTS + digitsOf(number);
}

export function pointNumberOf(key: string): number | undefined {
  return numberIn(/^points\/(\d{12})$/, key);
}

export function packKey(number: number, broker: number, nonce: Uint8Array): string {
  return `${dataFolder(number)}/pack-${broker}-${toHex(nonce)}`;
}

export function logKey(number: number, { topicId, partition }: PartitionId, nonce: Uint8Array): string {
  return `${dataFolder(number)}/log-${topicId}-${partition}-${toHex(nonce)}`;
}

export function schemasKey(number: number, nonce: Uint8Array): string {
  return `${dataFolder(number)}/schemas-${toHex(nonce)}`;
}

export function listKey(number: number, { topicId, partition }: PartitionId, nonce: Uint8Array): string {
  return `${dataFolder(number)}/list-${topicId}-${partition}-${toHex(nonce)}`;
}

/** The backup stores its lists twice, because their extents cannot be found without them, as tiered objects can. */
export function copiesOfList(key: string): readonly string[] {
  return isTiered(key) ? [key] : [key, `${key}.copy`];
}

/** The {@link nameOf} of the partition that a large extent or a list belongs to; undefined for other keys. */
export function dataPartitionOf(key: string): string | undefined {
  return /^data\/\d+\/(?:log|list)-(.+)-[^-]+$/.exec(key)?.[1];
}

export function isPack(key: string): boolean {
  return /^data\/\d+\/pack-/.test(key);
}

/** The first point that can refer to this data object; undefined for other keys. */
export function dataNumberOf(key: string): number | undefined {
  return numberIn(/^data\/(\d{12})\/[^/]+$/, key);
}

export function isTiered(key: string): boolean {
  return key.startsWith(TIER);
}

export function tieredTopicOf(key: string): string | undefined {
  return /^tier\/([^/]+)\//.exec(key)?.[1];
}

/** `point` is the last recovery point that has the topic. */
export function deletedKey(name: string, point: number, topicId: string): string {
  return `${DELETED}${name}/${digitsOf(point)}-${topicId}`;
}

export function supersededKey(point: number): string {
  return SUPERSEDED + digitsOf(point);
}

export function supersededPointOf(key: string): number | undefined {
  return numberIn(/^superseded\/(\d{12})$/, key);
}

export function ownerKey(number: number): string {
  return OWNERS + `${number}`.padStart(OWNER_DIGITS, '0');
}

export function deletedTopicOf(
  key: string,
): { readonly name: string; readonly point: number; readonly topicId: string } | undefined {
  const [, name, digits, topicId] = /^deleted\/([^/]+)\/(\d{12})-([^/]+)$/.exec(key) ?? [];
  return name === undefined ? undefined : { name, point: Number(digits), topicId: topicId! };
}

/** Sorts before the data keys of this point and after those of earlier points. */
export function dataFolder(number: number): string {
  return DATA + digitsOf(number);
}

function digitsOf(number: number): string {
  return `${number}`.padStart(DIGITS, '0');
}

function numberIn(pattern: RegExp, key: string): number | undefined {
  const digits = pattern.exec(key)?.[1];
  return digits === undefined ? undefined : Number(digits);
}
