import { MIRROR_CONFIG } from '../../../std/mirror-configs.ts';

export interface LeftOutConfig {
  readonly name: string;
  /** As shown to the user. */
  readonly reason: string;
}

interface Target {
  /** The topic gets its own name back, in its own cluster. */
  readonly isReturning: boolean;
  readonly hasBucket: boolean;
  /** Why the cluster does not export the topic, if it does not. */
  readonly exportRefusal: string | undefined;
}

/** The configs of a topic that its restore does not set. */
export function leftOutConfigs(configs: ReadonlyMap<string, string>, target: Target): LeftOutConfig[] {
  const reasons = {
    'iceberg.enable': target.isReturning ? target.exportRefusal : "a copy would export the original's records again",
    'remote.storage.enable': target.hasBucket ? undefined : 'this cluster has no bucket (remote.storage.url)',
    [MIRROR_CONFIG.topicId]: target.isReturning ? undefined : 'no mirror would write to a copy',
  };
  return Object.entries(reasons).flatMap(([name, reason]) =>
    configs.has(name) && reason !== undefined ? [{ name, reason }] : [],
  );
}
