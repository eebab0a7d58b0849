/** A topic that came from a backup into a cluster that works, as the metadata remembers it for as long as there is the topic. */
import type { ByteReader } from '../../kafka-protocol/byte-reader.ts';
import type { ByteWriter } from '../../kafka-protocol/byte-writer.ts';
import { logIndex, term } from '../../std/brands.ts';
import { type BackupOrigin, readOrigin, writeOrigin } from './restored-from.ts';

export interface TopicSource {
  readonly origin: BackupOrigin;
  /** What the topic is in the backup. */
  readonly topicId: string;
  readonly name: string;
  /** Others were added later, and began empty. */
  readonly partitions: number;
  /** Between the point and the restore nothing aged. It is more if the topic had been restored before. */
  readonly pauseMs: number;
}

export interface RestoredTopic extends TopicSource {
  /** All replicas have their state, or the topic is deleted: the backup is not needed any more. */
  readonly isComplete: boolean;
}

/** What becomes of it when the whole cluster is restored from its backup. */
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
