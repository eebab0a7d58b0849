/**
 * Names of objects in a backup. Each is created once and never changed.
 *
 *     CLUSTER/points/000000004711                             see `point.ts`; numbers without gaps, as they are created
 *     CLUSTER/data/000000004711/pack-BROKER-RANDOM            states and small extents that a broker uploaded for that point
 *     CLUSTER/data/000000004711/log-TOPIC-PARTITION-RANDOM    one large extent
 *     CLUSTER/deleted/NAME/000000004711-TOPIC                 the last point that has a topic, see `deleted-topics.ts`
 *     CLUSTER/superseded/000000004711                         the last point that has records lost in a recovery or a rollback
 *     CLUSTER/holds/NAME                                      what somebody still reads, see `holds.ts`
 *     CLUSTER/owners/00000001                                 who took the backup over, see `ownership.ts`
 *     CLUSTER/tier/TOPIC/PARTITION/NAME                       records of tiered topics, which belong to their partitions
 *
 * CLUSTER and TOPIC are ids. The number in the name of data is that of the first point that can name them.
 */
import { toHex } from '../../../std/hex.ts';

export const POINTS = 'points/';
export const DATA = 'data/';
export const HOLDS = 'holds/';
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

/** Of a partition, for maps. */
export function nameOf({ topicId, partition }: PartitionId): string {
  return `${topicId}-${partition}`;
}

export function pointKey(number: number): string {
  return POINTS + digitsOf(number);
}

/** Undefined for other keys. */
export function pointNumberOf(key: string): number | undefined {
  return numberIn(/^points\/(\d{12})$/, key);
}

export function packKey(number: number, broker: number, nonce: Uint8Array): string {
  return `${dataFolder(number)}/pack-${broker}-${toHex(nonce)}`;
}

export function logKey(number: number, { topicId, partition }: PartitionId, nonce: Uint8Array): string {
  return `${dataFolder(number)}/log-${topicId}-${partition}-${toHex(nonce)}`;
}

export function isPack(key: string): boolean {
  return /^data\/\d+\/pack-/.test(key);
}

/** The first point that can name these data; undefined for other keys. */
export function dataNumberOf(key: string): number | undefined {
  return numberIn(/^data\/(\d{12})\/[^/]+$/, key);
}

export function isTiered(key: string): boolean {
  return key.startsWith(TIER);
}

/** Undefined for other keys. */
export function tieredTopicOf(key: string): string | undefined {
  return /^tier\/([^/]+)\//.exec(key)?.[1];
}

/** `point`: the last one that has the topic. */
export function deletedKey(name: string, point: number, topicId: string): string {
  return `${DELETED}${name}/${digitsOf(point)}-${topicId}`;
}

export function supersededKey(point: number): string {
  return SUPERSEDED + digitsOf(point);
}

/** Undefined for other keys. */
export function supersededPointOf(key: string): number | undefined {
  return numberIn(/^superseded\/(\d{12})$/, key);
}

export function ownerKey(number: number): string {
  return OWNERS + `${number}`.padStart(OWNER_DIGITS, '0');
}

/** Undefined for other keys. */
export function deletedTopicOf(
  key: string,
): { readonly name: string; readonly point: number; readonly topicId: string } | undefined {
  const [, name, digits, topicId] = /^deleted\/([^/]+)\/(\d{12})-([^/]+)$/.exec(key) ?? [];
  return name === undefined ? undefined : { name, point: Number(digits), topicId: topicId! };
}

/** In the order of keys it is before the data of this point, and behind those of earlier ones. */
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
