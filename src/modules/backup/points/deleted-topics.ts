/**
 * An object `deleted/NAME/POINT-TOPIC` records the last recovery point that has a deleted topic. It is created before
 * the first point that lacks the topic, and keeps its point from expiring.
 */

import pMap from 'p-map';
import type { DeletedTopic } from '../../../admin-api/backup.ts';
import { createObject } from '../../../std/create-object.ts';
import type { Environment } from '../../../std/environment.ts';
import type { BackupFolder } from '../../bucket/backup-folder.ts';
import { DELETED, deletedKey, deletedTopicOf, nameOf } from '../../bucket/backup-keys.ts';
import { firstOffset, type Point, type PointRow, sizeOfRecords } from '../../bucket/point.ts';

export interface DeletedTopicNote {
  readonly key: string;
  readonly name: string;
  readonly topicId: string;
  readonly point: number;
  readonly modifiedMs: number;
}

const CALLS_MAX = 16;

/** `last` is the last point that has the topics. `topics` maps ids to names. */
export async function noteDeletedTopics(
  folder: BackupFolder,
  environment: Pick<Environment, 'timers' | 'random'>,
  last: Point,
  topics: ReadonlyMap<string, string>,
): Promise<void> {
  const note = async ([topicId, name]: readonly [string, string]): Promise<void> => {
    const rows = last.rows.filter((row) => row.topicId === topicId);
    const bytes = rows.reduce((sum, row) => sum + sizeOfRecords(row), 0);
    const gaps = new Set(last.gaps.map(nameOf));
    const isIncomplete = (row: PointRow): boolean => firstOffset(row) > row.logStartOffset || gaps.has(nameOf(row));
    const incomplete = rows.filter(isIncomplete).length;
    const { startedMs } = last;
    const content = Buffer.from(JSON.stringify({ startedMs, partitions: rows.length, bytes, incomplete }));
    const key = folder.keyOf(deletedKey(name, last.number, topicId));
    await createObject({ ...environment, store: folder.store }, key, [content]);
  };
  await pMap(topics, note, { concurrency: CALLS_MAX });
}

export async function* deletedTopicNotes(folder: BackupFolder, name?: string): AsyncGenerator<DeletedTopicNote> {
  for await (const { key, modifiedMs } of folder.list(name === undefined ? DELETED : `${DELETED}${name}/`)) {
    const topic = deletedTopicOf(key);
    if (topic !== undefined) yield { ...topic, key, modifiedMs };
  }
}

/** Yields each topic's latest note. A backup leader that lost the race for a point may have left an earlier one. */
export async function* lastNotes(folder: BackupFolder): AsyncGenerator<DeletedTopicNote> {
  const notes = new Map<string, DeletedTopicNote>();
  let name: string | undefined;
  for await (const note of deletedTopicNotes(folder)) {
    if (note.name !== name) {
      yield* notes.values();
      notes.clear();
    }
    name = note.name;
    // Keep key order, because keys are the pagination cursor.
    notes.delete(note.topicId);
    notes.set(note.topicId, note);
  }
  yield* notes.values();
}

/** Undefined if the note has expired. */
export async function readDeletedTopic(
  folder: BackupFolder,
  { key, name, topicId, point }: DeletedTopicNote,
): Promise<DeletedTopic | undefined> {
  const content = await folder.store.read(folder.keyOf(key));
  if (content === undefined) return undefined;
  const { startedMs, partitions, bytes, incomplete } = JSON.parse(Buffer.from(content).toString()) as DeletedTopic;
  return { name, topicId, point, startedMs, partitions, bytes, incomplete };
}

/** The latest deleted topic with this name whose last point is not after `asOfMs`. */
export async function findDeletedTopic(
  folder: BackupFolder,
  name: string,
  asOfMs = Number.POSITIVE_INFINITY,
): Promise<DeletedTopic | undefined> {
  let found: DeletedTopic | undefined;
  for await (const note of deletedTopicNotes(folder, name)) {
    if (found !== undefined && note.point < found.point) continue;
    const topic = await readDeletedTopic(folder, note);
    if (topic !== undefined && topic.startedMs <= asOfMs) found = topic;
  }
  return found;
}
