/**
 * What a broker has in the place of `remote.storage.url`: the records of tiered topics, and its part in the backup of the cluster. They share the place and the limit on uploads. The backup names the
 * objects of tiered topics instead of having copies, so these stay as long as it needs them.
 *
 * Records are read from there as soon as there are partitions; the rest begins when the broker takes part in its cluster.
 */

import { decodeMessage, encodeMessage } from '../../broker/cluster/metadata-change.ts';
import type { BackupOwner } from '../../broker/cluster/ownership-state.ts';
import type { BrokerConfig } from '../../broker/config/broker-config.ts';
import type { TierablePartition } from '../../broker/partition/tier/tierable-partition.ts';
import type { Environment } from '../../std/environment.ts';
import type { Log } from '../../std/log.ts';
import { Pace } from '../../std/pace.ts';
import type { Backup } from './backup/backup.ts';
import { BackupFolder } from './backup/backup-folder.ts';
import { OwnedStore } from './backup/owned-store.ts';
import { OwnerWatch } from './backup/owner-watch.ts';
import { readOwner } from './backup/ownership.ts';
import { TierNeeds } from './backup/tier-needs.ts';
import {
  type BackupPlace,
  type ClusterBackupOptions,
  createClusterBackup,
  isMetadataLeader,
} from './cluster-backup.ts';
import { Tier, type TieredCluster } from './tier/tier.ts';
import { TIER_RULES, type TierRules } from './tier/tier-rules.ts';

export interface RemotePlace extends BackupPlace {
  /** For tests, as the backup's. */
  readonly tierRules?: TierRules;
}

export interface RemoteStorageOptions {
  readonly clusterId: string;
  readonly config: BrokerConfig;
  readonly environment: Environment;
  readonly log: Log;
}

export interface RemoteStorageCluster
  extends Pick<ClusterBackupOptions, 'cluster' | 'openStore' | 'raft' | 'time' | 'metadata'> {
  /** Replicas on this broker. */
  partitions(): Iterable<TierablePartition>;
}

const REFRESH_TIMEOUT_MS = 5_000;
const FINDS_SERVICE = 'tier.finds';

export class RemoteStorage {
  readonly tier: Tier;
  readonly ownership: OwnerWatch;
  readonly #options: RemoteStorageOptions;
  readonly #place: RemotePlace;
  readonly #copyPace: Pace;
  #backup: Backup | undefined;

  constructor(options: RemoteStorageOptions, place: RemotePlace) {
    const { clusterId, config, environment, log } = options;
    this.#options = options;
    this.#place = place;
    this.#copyPace = new Pace(environment, config['remote.log.manager.copy.max.bytes.per.second']);
    const folder = new BackupFolder(place.store, place.prefix, clusterId);
    this.ownership = new OwnerWatch({
      folder,
      clusterId,
      environment,
      log,
    });
    this.tier = new Tier({
      store: new OwnedStore(place.store, this.ownership),
      prefix: `${place.prefix}${clusterId}/`,
      environment,
      log,
      rules: place.tierRules ?? TIER_RULES,
      copyPace: this.#copyPace,
      fetchBytesPerSecond: config['remote.log.manager.fetch.max.bytes.per.second'],
      cacheBytes: config['remote.fetch.cache.bytes'],
      intervalMs: config['remote.log.manager.task.interval.ms'],
      needs: new TierNeeds(folder),
      wasTakenOver: async () => (await readOwner(folder)) !== undefined,
    });
  }

  /** Undefined before {@link start}. */
  get backup(): Backup | undefined {
    return this.#backup;
  }

  start({ partitions, ...parts }: RemoteStorageCluster): void {
    const { cluster, raft, metadata } = parts;
    const { ownership } = this;
    const all = { ...this.#options, ...parts, ownership, pace: this.#copyPace };
    this.#backup = createClusterBackup(all, this.#place);
    this.#backup.start();
    raft.serve(FINDS_SERVICE, async (_, payload) => {
      const { key } = decodeMessage<{ key: string }>(payload);
      return encodeMessage({ isFound: (await this.#place.store.sizeOf(key)) !== undefined });
    });
    const tiered: TieredCluster = {
      partitions,
      async othersFind(key) {
        const others = cluster.liveBrokers().filter((broker) => broker !== cluster.brokerId);
        if (others.length === 0) return undefined;
        const asked = others.map((broker) =>
          raft.request(broker, FINDS_SERVICE, encodeMessage({ key }), REFRESH_TIMEOUT_MS),
        );
        const answers = (await Promise.allSettled(asked)).filter((each) => each.status === 'fulfilled');
        return answers.some(({ value }) => decodeMessage<{ isFound: boolean }>(value).isFound);
      },
      async topicIds() {
        const isLeader = (): boolean => isMetadataLeader(raft);
        const isCurrent = isLeader() && (await cluster.refresh(REFRESH_TIMEOUT_MS)) && isLeader();
        return isCurrent ? new Set([...metadata().topics.values()].map(({ topicId }) => topicId)) : undefined;
      },
    };
    const follow = (): void => {
      if (ownership.successor === undefined) this.tier.start(tiered);
      else this.tier.stop();
    };
    ownership.onChanged(follow);
    cluster.onImageChanged((image) => ownership.know(image.ownership.owner));
    follow();
  }

  /** Before clients are served: a cluster that another one took over from must not take their records. */
  async beforeServing(known: BackupOwner | undefined): Promise<void> {
    this.ownership.know(known);
    await this.ownership.lookFirst();
  }

  stop(): void {
    this.tier.stop();
    this.#backup?.stop();
  }
}
