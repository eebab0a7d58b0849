import type { TableSettings } from '../../std/table-settings.ts';
import type { CompressionType } from './compression-configs.ts';

export interface TargetCompression {
  readonly type: Exclude<CompressionType, 'producer'>;
  /** Only gzip and zstd have levels. */
  readonly level: number;
}

/** A topic's effective settings, resolved by `topic-config.ts`. Any change gives its partitions a new object. */
export interface TopicSettings {
  readonly cleanupPolicy: 'delete' | 'compact' | 'compact,delete';
  readonly compaction: {
    /** min.cleanable.dirty.ratio */
    readonly dirtyShareMin: number;
    readonly deleteRetentionMs: number;
    /** min.compaction.lag.ms and max.compaction.lag.ms */
    readonly lagMinMs: number;
    readonly lagMaxMs: number;
  };
  /** -1: forever. */
  readonly retentionMs: number;
  /** Per partition; -1: no limit. */
  readonly retentionBytes: number;
  /** retention.unfinished.ms. The default is 0. */
  readonly unfinishedRetentionMs?: number;
  /** errors.deadletterqueue.group.enable. The default is false. */
  readonly takesDeadLetters?: boolean;
  /** The limits that were chosen for this topic, which even the jobs of workers and dead letters obey. -1: none. */
  readonly jobBounds?: { readonly retentionMs: number; readonly retentionBytes: number };
  /** delayed.delivery.enable and delayed.delivery.max.ms. Undefined for `auto` on a compacted topic. */
  readonly delays?: { readonly mode: 'auto' | 'true' | 'false'; readonly maxMs: number } | undefined;
  /** retention.future.timestamps. The default is `auto`. */
  readonly futureTimestamps?: 'auto' | 'expire' | 'keep';
  readonly segmentBytes: number;
  readonly segmentMs: number;
  readonly indexIntervalBytes: number;
  /** The size limit of a record batch. */
  readonly maxMessageBytes: number;
  /** Undefined keeps the producer's compression. */
  readonly compression?: TargetCompression | undefined;
  readonly timestampType: 'CreateTime' | 'LogAppendTime';
  readonly timestampBeforeMaxMs: number;
  readonly timestampAfterMaxMs: number;
  readonly minInsyncReplicas: number;
  readonly remoteStorage: {
    /** remote.storage.enable */
    readonly isEnabled: boolean;
    /** remote.log.copy.disable */
    readonly isCopyDisabled: boolean;
    /** remote.log.delete.on.disable */
    readonly isDeletedOnDisable: boolean;
    /** -1: no limit. -2: same as the total retention, so local copies are not deleted early. */
    readonly localRetentionMs: number;
    readonly localRetentionBytes: number;
  };
  /** The id of the topic that it mirrors, until it is promoted. */
  readonly mirrorOf?: string;
  /** iceberg.enable. Retention waits for the export. */
  readonly isExported: boolean;
  readonly icebergExport: TableSettings;
}
