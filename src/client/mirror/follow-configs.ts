/** Gives a mirrored topic the configs that its source has in effect. */
import { alterConfigs, type Config, type ConfigChange } from '../configs.ts';
import type { KafkaClient } from '../kafka-client.ts';
import { RequestError } from '../request-error.ts';

/** These decide which records a topic keeps or takes, so even the source's defaults are followed. */
const DECISIVE = [
  'cleanup.policy',
  'retention.ms',
  'retention.bytes',
  'delete.retention.ms',
  'min.compaction.lag.ms',
  'max.compaction.lag.ms',
  'max.message.bytes',
  'message.timestamp.type',
];
/** These depend on a cluster's brokers, buckets and tables. */
const OWN = /^(mirror|iceberg|remote|local|backup)\.|\.replicas$/;

export function configChanges(theirs: readonly Config[], ours: readonly Config[]): ConfigChange[] {
  const byName = new Map(ours.map((config) => [config.name, config]));
  return theirs.flatMap(({ name, value, source }) => {
    const own = byName.get(name);
    if (own === undefined || value === null || OWN.test(name)) return [];
    const isChosen = source !== 'default' || own.source === 'topic' || DECISIVE.includes(name);
    const isPinned = source === 'topic' && own.source !== 'topic';
    return isPinned || (isChosen && own.value !== value) ? [{ name, value }] : [];
  });
}

/** Returns why a config was left out, if that does not decide about records. */
export async function followConfigs(
  target: KafkaClient,
  topic: string,
  changes: readonly ConfigChange[],
): Promise<string[]> {
  const alter = (some: readonly ConfigChange[]): Promise<void> =>
    alterConfigs(target, { kind: 'topic', name: topic }, some);
  const decisive = changes.filter(({ name }) => DECISIVE.includes(name));
  if (decisive.length > 0) await alter(decisive);
  const leftOut: string[] = [];
  for (const change of changes.filter((each) => !decisive.includes(each))) {
    await alter([change]).catch((error: Error) => {
      if (!(error instanceof RequestError)) throw error;
      leftOut.push(`The config ${change.name} is not copied. ${error.message}`);
    });
  }
  return leftOut;
}
