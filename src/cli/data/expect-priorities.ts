import { OWN_BROKERS, readFeatureLevel } from '../../client/feature-level.ts';
import type { KafkaClient } from '../../client/kafka-client.ts';
import { FLOOR_LEVEL, LEVEL, needsLevel } from '../../std/feature-level.ts';

/** Throws if the cluster would treat a priority as an ordinary header. */
export async function expectPriorities(client: KafkaClient): Promise<void> {
  const { before: level } = await readFeatureLevel(client);
  if (level < FLOOR_LEVEL) throw new Error(`This cluster would ignore the priority, which needs ${OWN_BROKERS}`);
  if (level < LEVEL.jobKinds) throw new Error(needsLevel('A priority', LEVEL.jobKinds, level));
}
