import type { Applied } from '../changes/applied.ts';
import { commandDefinition, type MetadataCommand } from './metadata-command.ts';
import type { MetadataState } from './metadata-state.ts';

/** Pure, so every broker gets the same state. */
export function applyMetadataCommand(state: MetadataState, command: MetadataCommand): Applied {
  return commandDefinition(command.kind).apply(state, command);
}
