import { BUCKET_URLS, isValidBucketUrl } from '../../std/parse-bucket-url.ts';
import { boolean, long, text } from './config-definition.ts';
import { RefusedConfigError } from './refused-config-error.ts';

const HOUR_MS = 3_600_000;

export const BACKUP_PROPERTIES = {
  'remote.storage.url': text({
    allowed: `${BUCKET_URLS}; or a file:///FOLDER shared by all brokers`,
    documentation:
      'Location of the backup of records, configs and committed offsets, and of tiered topics. Must be the same on all brokers. Endpoint and credentials come from s3.*, gcs.* or adls.*, unless they are set with the prefix remote.storage.',
    parse: (value) => {
      const trimmed = value.trim().replace(/\/+$/, '');
      if (isValidBucketUrl(trimmed) || /^file:\/\/\/./.test(trimmed)) return trimmed;
      throw new RefusedConfigError('It is not a supported object store URL');
    },
  }),
  'backup.interval.ms': long({
    default: 30_000,
    min: 1_000,
    documentation: 'Interval between recovery points. If all brokers are lost, changes after the last point are lost.',
  }),
  'backup.keep.deleted.ms': long({
    default: 7 * 24 * HOUR_MS,
    min: 6 * HOUR_MS,
    documentation:
      'How far back the cluster can be restored, and how long deleted records stay in the backup. Within that time, the newest 256 recovery points, all from the last four hours, and every 128th older one are kept. Values that compaction has removed stay up to twice as long.',
  }),
  'restore.expected': boolean({
    default: false,
    documentation:
      'Blocks topic creation until the cluster is restored from a backup, so that clients wait for their data. Ignored once topics exist.',
  }),
  'remote.log.manager.copy.max.bytes.per.second': long({
    default: 2n ** 63n - 1n,
    min: 1024,
    documentation: 'Maximum average upload rate per broker, shared by the backup and tiered storage.',
  }),
};
