import type { Canary } from './canaries.ts';

const REPLAY = { harness: 'story', story: 'wideReplay', file: 'src/modules/remote/tier/chunk-cache.ts' } as const;
const COPY = { harness: 'story', story: 'interruptedCopy' } as const;
const COMPACTION = { harness: 'story', story: 'longCompaction' } as const;

export const LARGE_DATA_CANARIES: readonly Canary[] = [
  {
    name: 'chunks-never-shrink',
    bug: 'Each reader of tiered records loads a full chunk, so more readers than chunks evict each other',
    ...REPLAY,
    find: 'const to = need.endFor(shareBytes);',
    replace: 'const to = need.endFor(4 * this.#options.chunkBytes);',
  },
  {
    name: 'copy-dropped-with-link',
    bug: 'A snapshot transfer that breaks off discards what it has received',
    ...COPY,
    file: 'src/broker/partition/copy/catch-up-receiver.ts',
    find: 'if (this.kept === undefined || isInvalid ||',
    replace: 'if (true || isInvalid ||',
  },
  {
    name: 'copy-not-saved',
    bug: 'A snapshot transfer starts over when its follower restarts',
    ...COPY,
    file: 'src/broker/partition/copy/partial-copy.ts',
    find: 'if (!this.#resources.savesCopies()) return;',
    replace: 'return;',
  },
  {
    name: 'passes-not-saved',
    bug: 'A compaction repeats its finished passes after a restart',
    ...COMPACTION,
    file: 'src/broker/partition/partition-state-machine.ts',
    find: 'this.#compacted = state.compacted;',
    replace: 'this.#compacted = state.compacted.to < state.compaction.to ? NOTHING_COMPACTED : state.compacted;',
  },
  {
    name: 'small-topic-waits-for-pass',
    bug: 'A small partition is not compacted during a pass over a large one',
    ...COMPACTION,
    file: 'src/broker/partition/compaction/log-cleaner.ts',
    find: 'const lane = isSmall ? this.#lanes.small : this.#lanes.large;',
    replace: 'const lane = this.#lanes.large;',
    also: [
      {
        file: 'src/broker/partition/compaction/log-cleaner.ts',
        find: 'if (hasMore) lane.turns.push(turn);',
        replace: 'if (hasMore) lane.turns.unshift(turn);',
      },
    ],
  },
  {
    name: 'dropped-records-offered',
    bug: 'A replica that dropped its expired log for a copy is recovered, and its partition starts before its files',
    harness: 'story',
    story: 'recoveredDuringCopy',
    file: 'src/broker/partition/partition.ts',
    find: '    this.#expireAgain();\n',
    replace: '',
  },
  {
    name: 'refresh-takes-later-gaps',
    bug: 'A refresh of a backup reads beyond its offset, where tombstones of values that it has kept are gone',
    harness: 'story',
    story: 'compactedDuringRefresh',
    file: 'src/modules/remote/backup/kept-records.ts',
    find: 'if (last.next <= offset) return',
    replace: 'return',
  },
  {
    name: 'refresh-before-compaction',
    bug: 'A refresh of a backup copies files that are not compacted yet, and later drops the tombstones of their values',
    harness: 'story',
    story: 'refreshAtLaggingLeader',
    file: 'src/modules/remote/backup/partition-uploads.ts',
    find: 'source.filesCompacted.to >= target.to && source.filesCompacted.removeTo >= target.removeTo',
    replace: 'true',
  },
  {
    name: 'backup-never-refreshed',
    bug: 'The backup of a compacted topic keeps an erased value until it has grown',
    harness: 'backup',
    file: 'src/modules/remote/backup/plan-refresh.ts',
    find: '!isLarge && Math.abs(nowMs - staleSinceMs) < rules.staleMs',
    replace: '!isLarge',
  },
];
