import type { Canary } from './canaries.ts';

const CHECK = { harness: 'story', story: 'wrongVolumes', file: 'src/raft/identity/wal-directory.ts' } as const;
const MOVE = { harness: 'story', story: 'movedWal', file: 'src/server/move-wal.ts' } as const;
const FULL = { harness: 'story', story: 'fullVolume' } as const;

export const VOLUME_CANARIES: readonly Canary[] = [
  {
    name: 'formats-beside-used-wal',
    bug: 'A broker whose data volume is not mounted formats the mount point',
    ...CHECK,
    find: 'if (owners.size === 0) return;',
    replace: 'return;',
  },
  {
    name: 'foreign-wal-accepted',
    bug: "A broker opens another broker's WAL",
    ...CHECK,
    find: '(id) => id !== own',
    replace: '() => false',
  },
  {
    name: 'older-data-accepted',
    bug: 'A broker starts with a snapshot of its data volume from earlier in the last start',
    ...CHECK,
    find: 'session >= knownSession && lsn >= knownLsn',
    replace: 'session >= knownSession',
  },
  {
    name: 'moved-wal-not-synced',
    bug: "The old WAL is deleted while an operator's copy of it is only in the page cache",
    ...MOVE,
    find: '(file) => file.sync()',
    replace: '(file) => file.size()',
  },
  {
    name: 'partial-segment-moved',
    bug: 'A segment that an interrupted copy left short counts as moved',
    ...MOVE,
    find: "copiedBytes === (await source.size()) ? 'same' : 'partial'",
    replace: "'same'",
  },
  {
    name: 'small-wal-volume-is-full',
    bug: 'The threshold for records applies to the WAL volume, so a small one is always full',
    ...FULL,
    file: 'src/server/wal-volume.ts',
    find: 'neededBytes: () => this.#growthBytes(),',
    replace: '',
  },
  {
    name: 'full-wal-volume-ignored',
    bug: 'A broker with a full WAL volume keeps its leaderships',
    ...FULL,
    file: 'src/server/broker-instance.ts',
    find: ' || walVolume?.space.refusesProduce === true',
    replace: '',
  },
  {
    name: 'stalled-data-volume-ignored',
    bug: 'A leader whose data volume hangs keeps its leaderships, because its WAL still flushes',
    harness: 'story',
    story: 'stalledDataVolume',
    file: 'src/server/membership.ts',
    find: 'walVolume.dataStallMs()',
    replace: '0',
  },
];
