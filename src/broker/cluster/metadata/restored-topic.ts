/** The metadata about a topic that was restored into a running cluster. It is kept while the topic exists. */
import type { ByteReader } from '../../../kafka-protocol/byte-reader.ts';
import type { ByteWriter } from '../../../kafka-protocol/byte-writer.ts';
import { logIndex, term } from '../../../std/brands.ts';
import { type BackupOrigin, readOrigin, writeOrigin } from './restored-from.ts';

export interface TopicSource {
  readonly origin: BackupOrigin;
  /** The topic's id and name in the backup. */
  readonly topicId: string;
  readonly name: string;
  /** The number of restored partitions. Any others were added later. */
  readonly partitions: number;
  /** Time excluded from retention: from the recovery point to the restore, summed over successive restores. */
  readonly pauseMs: number;
}

export interface RestoredTopic extends TopicSource {
  /** All replicas have their state, or the topic is deleted: the backup is not needed any more. */
  readonly isComplete: boolean;
}

/** Updates the record when the whole cluster is restored in turn. */
export function restoredAgain(topic: RestoredTopic, { pointMs, timeMs, seed }: BackupOrigin): RestoredTopic {
  const { origin, pauseMs } = topic;
  const above = {
    index: logIndex(Math.max(origin.seed.index, seed.index)),
    term: term(Math.max(origin.seed.term, seed.term)),
  };
  return { ...topic, origin: { ...origin, seed: above }, pauseMs: pauseMs + Math.max(0, timeMs - pointMs) };
}

export function writeTopicSource(writer: ByteWriter, source: TopicSource): void {
  writeOrigin(writer, source.origin);
  writer.uuid(source.topicId);
  writer.compactString(source.name);
  writer.uvarint(source.partitions);
  writer.int64(source.pauseMs);
}

export function readTopicSource(reader: ByteReader): TopicSource {
  return {
    origin: readOrigin(reader),
    topicId: reader.uuid(),
    name: reader.compactString(),
    partitions: reader.uvarint(),
    pauseMs: reader.int64(),
  };
}

export function writeRestoredTopic(writer: ByteWriter, topic: RestoredTopic): void {
  writeTopicSource(writer, topic);
  writer.bool(topic.isComplete);
}

export function readRestoredTopic(reader: ByteReader): RestoredTopic {
  return { ...readTopicSource(reader), isComplete: reader.bool() };
}
