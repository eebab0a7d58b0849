/** What is wrong with the backup and with tiered topics. */

import type { Finding } from '../../admin-api/finding.ts';
import { named } from '../../broker/findings/named.ts';
import type { BrokerId } from '../../std/brands.ts';
import type { Backup } from './backup/backup.ts';
import type { Tier } from './tier/tier.ts';

const RECOVERY_POINT_MS_MAX = 300_000;
const COPY_STALLED_MS_MAX = 60_000;

export function* backupFindings(backup: Backup): Generator<Finding> {
  if (backup.isTakenOver) {
    yield {
      code: 'taken-over',
      severity: 'critical',
      problem: 'Another cluster has taken the place of this one',
      cause: 'Somebody restored its backup with --take-over',
      consequence: 'It takes no records',
      remedy: 'Send clients to the other cluster. To go on with this one all the same: flotilla backup reopen',
    };
  }
  const ageMs = backup.recoveryPointAgeMs();
  if (ageMs !== undefined && ageMs > RECOVERY_POINT_MS_MAX) {
    yield {
      code: 'backup-old',
      severity: 'warning',
      problem: `The backup of the cluster is ${Math.round(ageMs / 60_000)} min old`,
      cause: 'The bucket can not be written, or brokers are away; flotilla backup status says which',
      consequence: 'The loss of all brokers would cost the records since then',
      remedy: 'flotilla backup status, and what it says',
    };
  }
}

export function* tierFindings(tier: Tier, id: BrokerId): Generator<Finding> {
  const broker = `Broker ${id}`;
  if (tier.isBucketFull || tier.copyStalledMs > COPY_STALLED_MS_MAX) {
    yield {
      code: tier.isBucketFull ? 'bucket-full' : 'bucket-away',
      severity: 'warning',
      problem: `${broker} can not copy records of tiered topics into the bucket`,
      cause: tier.isBucketFull ? 'It is full, or its quota is used up' : 'The log says how the store answers',
      consequence: 'They stay on the disks of the brokers, which fill up',
      remedy: tier.isBucketFull
        ? 'Give the bucket more room, or keep less: retention.ms, backup.keep.deleted.ms'
        : 'Look at remote.storage.url, the credentials (s3.*) and the store itself',
    };
  }
  const missing = tier.missingObjects();
  if (missing.length > 0) {
    const { topic, partition, address, next } = missing[0]!;
    yield {
      code: 'tiered-objects-missing',
      severity: 'critical',
      problem: `${broker} misses objects of tiered topics in the bucket: ${named(missing.map((each) => `${each.topic}-${each.partition}`))}`,
      cause: `${address} was deleted, or this broker has another remote.storage.url than the one that uploaded it`,
      consequence: 'Consumers and restores fail at their records, unless brokers still have them. Disks may fill up',
      remedy: `Correct the property, or put the objects back from a copy of the bucket. As a last resort, copy what can still be read of ${topic}-${partition} below offset ${next}, and delete all of that with DeleteRecords`,
    };
  }
}
