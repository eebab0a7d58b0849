/** All that a mirror must remember, apart from the records and committed offsets themselves, is in these configs. */

export const MIRROR_CONFIG = {
  topicId: 'mirror.source.topic.id',
  servers: 'mirror.source.servers',
  syncedMs: 'mirror.synced.ms',
  promotedOffsets: 'mirror.promoted.offsets',
  lateOffsets: 'mirror.late.offsets',
} as const;

export const MIRROR_GROUP_CONFIG = 'mirror.state';

/** A group only moves on in this order. While it is `promoting`, only the promotion may commit its offsets. */
export const MIRROR_GROUP_STATES = ['none', 'following', 'promoting', 'promoted'] as const;
export type MirrorGroupState = (typeof MIRROR_GROUP_STATES)[number];

type Configs = Pick<ReadonlyMap<string, string | null>, 'get'>;

export interface MirrorConfigs {
  readonly topicId: string;
  readonly servers: string;
  readonly syncedMs: number;
  /** By partition. Undefined until the topic is promoted. */
  readonly promotedOffsets: readonly number[] | undefined;
  /** By partition: the source's records from here on are not in the promoted topic. */
  readonly lateOffsets: readonly number[];
}

/** Undefined if the topic has never been a mirror. */
export function mirrorIn(configs: Configs): MirrorConfigs | undefined {
  const topicId = configs.get(MIRROR_CONFIG.topicId);
  if (!topicId) return undefined;
  const offsetsIn = (name: string): number[] | undefined => (configs.get(name) || undefined)?.split(',').map(Number);
  const promotedOffsets = offsetsIn(MIRROR_CONFIG.promotedOffsets);
  return {
    topicId,
    servers: configs.get(MIRROR_CONFIG.servers) ?? '',
    syncedMs: Number(configs.get(MIRROR_CONFIG.syncedMs) ?? 0),
    promotedOffsets,
    lateOffsets: offsetsIn(MIRROR_CONFIG.lateOffsets) ?? promotedOffsets ?? [],
  };
}

export function mirrorStateIn(configs: Configs | undefined): MirrorGroupState {
  return (configs?.get(MIRROR_GROUP_CONFIG) ?? 'none') as MirrorGroupState;
}

export function awaitsPromotion(state: MirrorGroupState): boolean {
  return state === 'following' || state === 'promoting';
}
