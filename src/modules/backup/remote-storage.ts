/**
 * Tiered storage and the backup, which share `remote.storage.url` and the upload rate limit. The backup refers to
 * tiered objects instead of copying them, so they are kept as long as it needs them.
 *
 * Reads work as soon as partitions exist. Everything else starts when the broker has joined its cluster.
 */

import { definePeerService, json } from '../../broker/calls/peer-service.ts';
import { isController } from '../../broker/cluster/cluster.ts';
import type { BrokerCore } from '../../broker/module.ts';
import type { OpenStore } from '../../std/object-store.ts';
import { Pace } from '../../std/pace.ts';
import { BackupFolder } from '../bucket/backup-folder.ts';
import { OwnedStore } from '../bucket/owned-store.ts';
import { OwnerWatch } from '../bucket/owner-watch.ts';
import { readOwner } from '../bucket/ownership.ts';
import { countOf, type Extent } from '../bucket/point.ts';
import { Tier, type TieredCluster } from '../tier/tier.ts';
import { TIER_RULES, type TierRules } from '../tier/tier-rules.ts';
import { type BackupPlace, createClusterBackup } from './cluster-backup.ts';
import type { Backup } from './points/backup.ts';
import { TierNeeds } from './points/tier-needs.ts';

export const FINDS = definePeerService({
  name: 'tier.finds',
  request: json<{ key: string }>(),
  response: json<{ isFound: boolean }>(),
});

export interface RemotePlace extends BackupPlace {
  /** For tests. */
  readonly tierRules?: TierRules;
}

const REFRESH_TIMEOUT_MS = 5_000;

export class RemoteStorage {
  readonly tier: Tier;
  readonly ownership: OwnerWatch;
  readonly #core: BrokerCore;
  readonly #place: RemotePlace;
  readonly #copyPace: Pace;
  #backup: Backup | undefined;

  constructor(core: BrokerCore, place: RemotePlace) {
    const { config, environment, log } = core;
    const { clusterId } = core.cluster.image;
    this.#core = core;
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

  start(openStore: OpenStore): Backup {
    const { cluster, raft, partitions } = this.#core;
    const { ownership } = this;
    const rebuildList = (list: Extent): void => this.tier.lists.rebuild({ ...list, count: countOf(list) });
    this.#backup = createClusterBackup(
      { ...this.#core, openStore, ownership, rebuildList, pace: this.#copyPace },
      this.#place,
    );
    this.#backup.start();
    FINDS.serve(raft, async ({ key }) => ({ isFound: (await this.#place.store.sizeOf(key)) !== undefined }));
    const tiered: TieredCluster = {
      partitions: () => partitions.tierable(),
      async othersFind(key) {
        const others = cluster.liveBrokers().filter((broker) => broker !== cluster.brokerId);
        if (others.length === 0) return undefined;
        const asked = others.map((broker) => FINDS.call(raft, broker, { key }, REFRESH_TIMEOUT_MS));
        const answers = (await Promise.allSettled(asked)).filter((each) => each.status === 'fulfilled');
        return answers.some(({ value }) => value.isFound);
      },
      async topicIds() {
        const isLeader = (): boolean => isController(raft);
        const isCurrent = isLeader() && (await cluster.refresh(REFRESH_TIMEOUT_MS)) && isLeader();
        return isCurrent ? new Set([...cluster.image.topics.values()].map(({ topicId }) => topicId)) : undefined;
      },
    };
    const follow = (): void => {
      if (ownership.successor === undefined) this.tier.start(tiered);
      else this.tier.stop();
    };
    ownership.onChanged(follow);
    cluster.onImageChanged((image) => ownership.know(image.ownership.owner));
    follow();
    return this.#backup;
  }
}
