import type { Finding } from '../../admin-api/finding.ts';
import { aboutPartitions } from '../../broker/findings/named.ts';
import type { BrokerId } from '../../std/brands.ts';
import { flotillaCommand } from '../../std/command-text.ts';
import type { Tier } from './tier.ts';
import type { MissingObject } from './tier-repairs.ts';

const COPY_STALLED_MS_MAX = 60_000;
const CACHE_WAIT_MS_MAX = 10_000;

export function* tierFindings(tier: Tier, id: BrokerId): Generator<Finding> {
  const broker = `Broker ${id}`;
  if (tier.isBucketFull || tier.copyStalledMs > COPY_STALLED_MS_MAX) {
    yield {
      code: tier.isBucketFull ? 'bucket-full' : 'bucket-away',
      severity: 'warning',
      broker: id,
      problem: `${broker} cannot upload records of tiered topics to the bucket`,
      cause: tier.isBucketFull
        ? 'The bucket is full, or its quota is used up'
        : "The broker's log has the object store's error",
      consequence: "The records stay on the brokers' disks, which may fill up",
      remedy: tier.isBucketFull
        ? 'Add capacity to the bucket, or reduce retention.ms or backup.keep.deleted.ms'
        : 'Check remote.storage.url, the credentials (s3.*, gcs.* or adls.*) and the object store',
    };
  }
  if (tier.cacheWaitMs > CACHE_WAIT_MS_MAX) {
    yield {
      code: 'tiered-reads-wait',
      severity: 'warning',
      broker: id,
      problem: `A read of tiered records has waited ${Math.round(tier.cacheWaitMs / 1000)} s for the cache of broker ${id}`,
      cause: 'More partitions are read at once than the cache has room for, or the bucket is slow',
      consequence: 'Consumers of old records take turns, and some records are downloaded more than once',
      remedy: 'Raise remote.fetch.cache.bytes, or replay fewer partitions at a time',
    };
  }
  const missing = tier.missingObjects();
  if (missing.length > 0) {
    const { topic, partition, address, next, isList } = missing[0]!;
    yield {
      code: 'tiered-objects-missing',
      severity: 'critical',
      broker: id,
      ...aboutPartitions(`${broker} cannot find objects of tiered partitions in the bucket`, missing.map(nameOf)),
      cause: isList
        ? `The list ${address} is missing or corrupt, and cannot be rebuilt without the object that ends at offset ${next}`
        : `${address} was deleted, or was uploaded by a broker with a different remote.storage.url`,
      consequence: 'Consumers and restores fail at these records, unless brokers still have them. Disks may fill up',
      remedy: `Check remote.storage.url, or restore the objects from a copy of the bucket. As a last resort, save the readable records of ${topic}-${partition} below offset ${next}, then run ${flotillaCommand('topics', 'trim', { operand: topic }, '--partition', `${partition}`, '--before-offset', `${next}`)}`,
    };
  }
  const unreadable = [...tier.unreadable].filter(([name]) => !missing.some((each) => nameOf(each) === name));
  if (unreadable.length > 0) {
    yield {
      code: 'tiered-objects-unreadable',
      severity: 'warning',
      broker: id,
      ...aboutPartitions(
        `${broker} could not read tiered records in the last ten minutes`,
        unreadable.map(([name]) => name),
      ),
      cause: unreadable[0]![1],
      consequence: 'Consumers and restores fail at these records for as long as the object is missing or corrupt',
      remedy:
        "Restore the object from an older version or a copy of the bucket. Otherwise move the consumers' offsets past it",
    };
  }
}

function nameOf({ topic, partition }: MissingObject): string {
  return `${topic}-${partition}`;
}
