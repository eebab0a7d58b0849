import { flotillaCommand } from '../../std/command-text.ts';
import { LEVEL } from '../../std/feature-level.ts';

/** What a restore or a recovery says about retention. Without `topic`, it is about all topics. */
export function retentionNote(isPaused: boolean | undefined, topic?: string): string {
  const risk = 'Topic configs may be outdated';
  if (isPaused !== true) {
    return `${risk}, and below feature level ${LEVEL.retentionPause} they delete records without a confirmation. Check retention.ms, retention.bytes and cleanup.policy at once.`;
  }
  const confirm = flotillaCommand('topics', 'confirm-retention', topic === undefined ? '--all' : { operand: topic });
  return `${risk}, so retention and compaction wait for your confirmation, and disk usage grows until then. Check the configs with flotilla topics confirm-retention, and then run: ${confirm}`;
}
