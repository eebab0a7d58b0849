import { flotillaCommand } from '../../std/command-text.ts';

/** What a restore or a recovery says about retention. Without `topic`, it is about all topics. */
export function retentionNote(topic?: string): string {
  const confirm = flotillaCommand('topics', 'confirm-retention', topic === undefined ? '--all' : { operand: topic });
  return `Topic configs may be outdated, so retention and compaction wait for your confirmation, and disk usage grows until then. Check the configs with flotilla topics confirm-retention, and then run: ${confirm}`;
}
