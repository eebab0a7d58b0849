import { assert } from '../../std/assert.ts';
import type { ChangeDefinition } from './changes/change-definition.ts';
import { CHANGES } from './changes/changes.ts';
import type { Plan, PlanContext } from './changes/plan.ts';
import type { ChangeKind, ChangeResults, MetadataChange } from './metadata-change.ts';
import type { MetadataCommand } from './metadata-command.ts';

type AnyDefinition = ChangeDefinition<MetadataChange, ChangeResults[ChangeKind], MetadataCommand>;

const DEFINITIONS: readonly AnyDefinition[] = CHANGES.filter((change) => 'plan' in change);
const BY_KIND = new Map(DEFINITIONS.map((definition) => [definition.kind, definition]));

export function planChange(
  context: PlanContext,
  change: MetadataChange,
): Plan<MetadataCommand, ChangeResults[ChangeKind]> {
  const definition = BY_KIND.get(change.kind);
  // A newer broker may have sent the change.
  assert(definition !== undefined, `Metadata change ${change.kind} is not known to this version`);
  return definition.plan(context, change);
}
