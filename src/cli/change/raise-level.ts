import { describeRaise, raiseFeatureLevel } from '../../client/feature-level.ts';
import type { KafkaClient } from '../../client/kafka-client.ts';
import { print } from '../terminal.ts';

export async function raiseLevel(client: KafkaClient): Promise<void> {
  const levels = await raiseFeatureLevel(client);
  if (levels.refusal !== undefined) throw new Error(describeRaise(levels));
  print(describeRaise(levels));
}
