/** Bugs in a mirror, and in the brokers that it copies to. */
import type { Canary } from './canaries.ts';

const MIRRORED = { harness: 'story', story: 'mirroredTopic' } as const;

export const MIRROR_CANARIES: readonly Canary[] = [
  {
    name: 'copy-at-any-offset',
    bug: 'Apply appends a copied batch wherever the log ends, so two mirrors store it twice',
    ...MIRRORED,
    file: 'src/broker/partition/partition-state-machine.ts',
    find: 'return keepsOffsets === true && storedBaseOffset(bytes, at) !== this.log.endOffset;',
    replace: 'return false;',
  },
  {
    name: 'producer-in-mirrored-topic',
    bug: 'A mirrored topic accepts a producer, whose record takes an offset of the source',
    ...MIRRORED,
    file: 'src/broker/partition/mirrored-topic.ts',
    find: 'if (mirrorOf === copiedFrom)',
    replace: 'if (mirrorOf === copiedFrom || copiedFrom === undefined)',
  },
  {
    name: 'copy-after-promotion',
    bug: 'A promoted topic still accepts copies',
    ...MIRRORED,
    file: 'src/broker/partition/mirrored-topic.ts',
    find: 'if (mirrorOf === copiedFrom)',
    replace: 'if (mirrorOf === copiedFrom || mirrorOf === undefined)',
  },
  {
    name: 'mirror-with-own-retention',
    bug: "The target's retention deletes records that the source still has",
    ...MIRRORED,
    file: 'src/broker/config/topic-config.ts',
    find: "const keepsAll = policy === 'none' || mirrorOf !== undefined;",
    replace: "const keepsAll = policy === 'none';",
  },
  {
    name: 'aborted-records-copied',
    bug: 'A mirror copies aborted records, which then count as committed',
    ...MIRRORED,
    file: 'src/client/consumer/fetched-pieces.ts',
    find: ' && !(batch.isTransactional && aborting.has(batch.producerId))',
    replace: '',
  },
  {
    name: 'following-group-let-in',
    bug: 'A consumer starts from the offsets of a group that still runs on the source',
    ...MIRRORED,
    file: 'src/modules/groups/group-coordinator.ts',
    find: 'return isHeld ? ErrorCode.COORDINATOR_LOAD_IN_PROGRESS : shard;',
    replace: 'return shard;',
  },
  {
    name: 'mirror-commits-for-promoted-group',
    bug: "A mirror's late commit sets a promoted group back",
    ...MIRRORED,
    file: 'src/modules/groups/handlers/offset-commit.ts',
    find: 'coordinator.mirrorStateOf(groupId) === mirrorState ?',
    replace: 'true ?',
  },
  {
    name: 'export-rejects-sparse-batch',
    bug: 'The export takes a batch for unreadable if Kafka has compacted its last record away',
    harness: 'lake',
    requires: ['mirror'],
    file: 'src/modules/lake/export/encoding/walk-records.ts',
    find: '    previous = cursor.offsetDelta;\n  }\n',
    replace:
      "    previous = cursor.offsetDelta;\n  }\n  if (previous !== batch.lastOffsetDelta) throw new ProtocolError('');\n",
  },
];
