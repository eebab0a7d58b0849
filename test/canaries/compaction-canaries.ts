import type { Canary } from './canaries.ts';

const STORY = { harness: 'story', story: 'compactedReplicas' } as const;
const CLEANING = { ...STORY, file: 'src/broker/partition/compaction/clean-log.ts' };
const LEADER = { ...STORY, file: 'src/broker/partition/compaction/partition-compaction.ts' };
const MACHINE = { ...STORY, file: 'src/broker/partition/partition-state-machine.ts' };

export const COMPACTION_CANARIES: readonly Canary[] = [
  {
    name: 'deletion-removed-while-away',
    bug: 'A deletion goes while a follower is away, which keeps the deleted key',
    ...LEADER,
    find: 'others !== undefined && others >= to && ',
    replace: '',
  },
  {
    name: 'abort-forgotten-early',
    bug: 'An abort is forgotten while a replica still has its records (Redpanda 16295)',
    ...MACHINE,
    find: 'this.log.gapsTo = this.#compaction.to;',
    replace: 'this.log.gapsTo = this.#compaction.to;\nthis.#transactions.aborted.forgetBelow(this.#compaction.to);',
  },
  {
    name: 'compacted-before-checkpoint',
    bug: 'A replica reports a compaction as done before a checkpoint names the new files',
    ...MACHINE,
    find: 'this.#checkpoints.durable.compacted.to',
    replace: 'this.#compacted.to',
  },
  {
    name: 'compacted-under-old-name',
    bug: 'A compacted file is written over the one that a crash falls back to',
    ...STORY,
    file: 'src/broker/partition/compaction/replacement-segments.ts',
    find: 'log.nextGeneration(originals)',
    replace: 'Math.max(...originals.map(({ generation }) => generation))',
  },
  {
    name: 'compacted-file-removed-early',
    bug: 'A file that was compacted goes while the checkpoint that a crash falls back to still names it',
    ...STORY,
    file: 'src/broker/partition/log/log-files.ts',
    find: 'const fromCheckpoint = this.#checkpoints + 1;',
    replace: 'const fromCheckpoint = this.#checkpoints;',
    also: [
      {
        file: 'src/broker/partition/log/segmented-log.ts',
        find: 'this.#segments.splice(at, segments.length, ...compacted);',
        replace:
          'this.#segments.splice(at, segments.length, ...compacted);\nqueueMicrotask(() => this.removeObsoleteSoon());',
      },
    ],
  },
  {
    name: 'round-begins-again-at-gap',
    bug: 'A round of compaction ends with its last record, so that a gap behind it is never passed (KAFKA-8764)',
    ...CLEANING,
    find: 'if (end > from || from >= to) return { table, to: end };',
    replace: 'if (end > from || from >= to) return { table, to: Math.min(end, reached) };',
    also: [
      { file: CLEANING.file, find: 'let end = to;', replace: 'let end = to;\nlet reached = from;' },
      {
        file: CLEANING.file,
        find: 'if (aborted.has(batch, at)) return true;',
        replace: 'reached = storedNextOffset(batch, at);\nif (aborted.has(batch, at)) return true;',
      },
    ],
  },
  {
    name: 'any-gap-is-compaction',
    bug: 'A damaged offset is taken for a gap that compaction left, also where nothing is compacted yet',
    ...STORY,
    file: 'src/broker/partition/log/segment-reader.ts',
    find: '(baseOffset > offset && baseOffset <= gapsTo)',
    replace: 'baseOffset > offset',
  },
  {
    name: 'full-key-table-ends-compaction',
    bug: 'Keys that find no room in the table are taken for unique',
    ...CLEANING,
    find: 'if (!isTaken) end = storedBaseOffset(batch, at);',
    replace: '',
  },
  {
    name: 'compacted-gap-is-damage',
    bug: 'A gap that compaction left is taken for damage',
    ...STORY,
    file: 'src/broker/partition/log/segment-reader.ts',
    find: ' || (baseOffset > offset && baseOffset <= gapsTo)',
    replace: '',
  },
  {
    name: 'compaction-fills-disk',
    bug: 'Compaction writes its new files without checking the free space, on all brokers at once',
    harness: 'story',
    story: 'crowdedCompaction',
    file: 'src/broker/partition/compaction/cleaning-room.ts',
    find: 'if (unwrittenBytes === 0) return 0;',
    replace: 'return 0;',
  },
  {
    name: 'compaction-unpacks-batches',
    bug: 'A compressed batch that loses a record is stored uncompressed, and the partition outgrows the disk',
    harness: 'story',
    story: 'crowdedCompaction',
    file: 'src/broker/partition/compaction/filter-batch.ts',
    find: 'rules === 1 || batch.codec === Codec.none ? Codec.none : Codec.gzip',
    replace: 'Codec.none',
  },
  {
    name: 'start-needs-free-space',
    bug: 'A broker cannot start on a disk without a free byte',
    harness: 'story',
    story: 'startWithoutSpace',
    file: 'src/raft/identity/properties-file.ts',
    find: 'await setAside(',
    replace: 'void (',
  },
  {
    name: 'last-tombstone-leaves-gap',
    bug: 'Nothing takes the offset of a tombstone at the end of a log, and readers wait for the end',
    ...CLEANING,
    find: '[kept, this.#fillerAfter(kept, bytes, at)]',
    replace: '[kept]',
  },
  {
    name: 'last-batch-compacted',
    bug: 'The last batch of a log goes, and readers wait for the end (KAFKA-17076)',
    ...LEADER,
    find: 'log.endOffset - 1',
    replace: 'log.endOffset',
  },
  {
    name: 'retention-counts-restored-history',
    bug: 'Retention by size counts the uncompacted backup of a restored topic, and deletes keys',
    harness: 'story',
    story: 'restoredCompactedTopic',
    file: 'src/broker/partition/partition-retention.ts',
    find: 'this.#sized(this.#aged(parts))',
    replace: 'this.#aged(parts)',
  },
  {
    name: 'incomplete-point-called-consistent',
    bug: 'A point that lacks the first records of a partition is called consistent',
    harness: 'story',
    story: 'firstPointOfTopic',
    file: 'src/backup/point.ts',
    find: ' && !rows.some(isIncomplete)',
    replace: '',
  },
];
