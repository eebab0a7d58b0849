/** Where the backup of the cluster belongs, and how much of it is kept. */
import { unservedStore } from '../../std/unserved-store.ts';
import { boolean, long, text } from './config-definition.ts';
import { RefusedConfigError } from './refused-config-error.ts';

const HOUR_MS = 3_600_000;

export const BACKUP_PROPERTIES = {
  'remote.storage.url': text({
    allowed: 's3://BUCKET or s3://BUCKET/FOLDER, or file:///FOLDER that all brokers share',
    documentation:
      'Where the cluster backs itself up: all records, settings and group offsets. The same at all brokers. Credentials and server of a bucket: remote.storage.s3.*, or else s3.*.',
    parse: (value) => {
      const trimmed = value.trim().replace(/\/+$/, '');
      if (/^s3:\/\/[a-z0-9][a-z0-9.-]+(\/.*)?$/.test(trimmed) || /^file:\/\/\/./.test(trimmed)) return trimmed;
      throw new RefusedConfigError(unservedStore(trimmed) ?? 'It is not the address of a bucket or folder');
    },
  }),
  'backup.interval.ms': long({
    default: 30_000,
    min: 1_000,
    documentation: 'Time from one point of the backup to the next: what is lost with all brokers is at most that old.',
  }),
  'backup.keep.deleted.ms': long({
    default: 7 * 24 * HOUR_MS,
    min: 6 * HOUR_MS,
    documentation:
      'How far back the cluster can be restored, and how long deleted records stay in the backup. All points of the last four hours are kept, and one an hour of those before.',
  }),
  'restore.expected': boolean({
    default: false,
    documentation:
      'Nobody creates a topic before this cluster is restored from a backup: clients wait, and find in it what they had. Does nothing once there are topics.',
  }),
  'remote.log.manager.copy.max.bytes.per.second': long({
    default: 2n ** 63n - 1n,
    min: 1024,
    documentation: 'Most that a broker uploads in a second, on average, for the backup and of tiered topics together.',
  }),
};
