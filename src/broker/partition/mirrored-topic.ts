/** Who may write to a topic that is or was a mirror, and what is asked of its copied batches. */
import type { InspectionLimits } from '../../kafka-protocol/inspect-batch.ts';
import { DECOMPRESSED_BYTES_MAX_DEFAULT } from '../../kafka-protocol/records.ts';
import { flotillaCommand } from '../../std/command-text.ts';
import { BATCH_BYTES_MAX } from '../../std/size-limits.ts';
import type { TopicSettings } from '../config/topic-settings.ts';

/** The source has accepted the batch, perhaps under other configs than today's. */
export function limitsOfCopy(produceVersion: number, validatesCompressed: boolean): InspectionLimits {
  return {
    produceVersion,
    batchBytesMax: BATCH_BYTES_MAX,
    decompressedBytesMax: DECOMPRESSED_BYTES_MAX_DEFAULT,
    logAppendTime: false,
    validatesCompressed,
    isCopy: true,
  };
}

/** `copiedFrom` is the id of the topic that a mirror has the records from. */
export function whyNotWritable(topic: string, { mirrorOf }: TopicSettings, copiedFrom?: string): string | undefined {
  if (mirrorOf === copiedFrom) return undefined;
  if (copiedFrom !== undefined) return `Topic ${topic} is promoted, or is not a mirror of that topic`;
  const promote = flotillaCommand('mirror', 'promote', { operand: topic });
  return `Topic ${topic} is a mirror, so only the mirror can write to it. Stop its producers on the source, and run ${promote}`;
}
