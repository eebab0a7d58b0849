/** Serves `flotilla topics confirm-retention`. */
import { CommandRefusal } from '../../admin-api/command-refusal.ts';
import { type PausedTopic, RECOVERY } from '../../admin-api/recovery.ts';
import { type ServedCommand, serve } from '../../admin-api/serve.ts';
import type { ChangeClient } from '../cluster/controller/change-client.ts';
import type { MetadataImage, TopicImage } from '../cluster/metadata/metadata-image.ts';
import { pausedTopics } from '../cluster/metadata/paused-retention.ts';

const TIMEOUT_MS = 10_000;

interface RetentionCommandsOptions {
  readonly changes: ChangeClient;
  resolve(configs: TopicImage['configs']): Omit<PausedTopic, 'name' | 'topicId'>;
  image(): MetadataImage;
  isController(): boolean;
}

export function retentionCommands({
  changes,
  resolve,
  image,
  isController,
}: RetentionCommandsOptions): ServedCommand[] {
  const describe = ({ name, topicId, configs }: TopicImage): PausedTopic => {
    const { cleanupPolicy, retentionMs, retentionBytes } = resolve(configs);
    return { name, topicId, cleanupPolicy, retentionMs, retentionBytes };
  };
  const confirm = async (topicIds: readonly string[]): Promise<{ readonly isDone: true }> => {
    const executed = await changes.execute<'confirmRetention'>({ kind: 'confirmRetention', topicIds }, TIMEOUT_MS);
    if (executed.kind === 'timedOut') throw new CommandRefusal(`${executed.reason}. It is safe to retry`);
    return { isDone: true };
  };
  const rules = { isHere: isController };
  return [
    serve(RECOVERY.pausedTopics, () => ({ topics: pausedTopics(image()).map(describe) }), rules),
    serve(RECOVERY.confirmRetention, ({ topicIds }) => confirm(topicIds), rules),
  ];
}
