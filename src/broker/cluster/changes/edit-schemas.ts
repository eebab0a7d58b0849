/** Changes the schema registry. The controller plans the edits, and apply only checks that their state is unchanged. */

import { REGISTRY_ERROR, RegistryError } from '../../../admin-api/registry-error.ts';
import { sizeText } from '../../../std/size-text.ts';
import { itemOutcomes } from '../controller/change-outcomes.ts';
import { SCHEMA_BYTES } from '../metadata/metadata-limits.ts';
import { type PlannedEdits, planSchemas, type SchemaRequest } from '../schemas/plan-schemas.ts';
import { readEdits, type SchemaEdit, writeEdits } from '../schemas/schema-edit.ts';
import { denial, rightsFor } from '../schemas/schema-rights.ts';
import { DONE } from './applied.ts';
import { awaitsRestore, RESTORE_AWAITED } from './awaits-restore.ts';
import type { ChangeDefinition, CommandDefinition } from './change-definition.ts';
import { MetadataRoom } from './metadata-room.ts';
import type { PlanContext } from './plan.ts';

/** After compression. A restore puts the whole metadata into one entry, which can have twice this size. */
export const SCHEMA_STATE_BYTES_MAX = SCHEMA_BYTES.setBy;

export interface EditSchemas {
  readonly kind: 'editSchemas';
  readonly revision: number;
  readonly edits: readonly SchemaEdit[];
}

export interface ChangeSchemas {
  readonly kind: 'changeSchemas';
  readonly request: SchemaRequest;
  /** The schemas belong to a restored topic, which has already passed the check of max.metadata.bytes. */
  readonly isRestore?: boolean;
}

export type SchemasChanged =
  | ({ readonly kind: 'done' } & Omit<PlannedEdits, 'edits'>)
  | { readonly kind: 'refused'; readonly code: number; readonly message: string }
  /** Another controller's command came in between. Nothing was changed. */
  | { readonly kind: 'conflict' };

export const editSchemas: CommandDefinition<EditSchemas> = {
  kind: 'editSchemas',
  code: 70,
  write(writer, { revision, edits }) {
    writer.int64(revision);
    writeEdits(writer, edits);
  },
  read: (reader) => ({ revision: reader.int64(), edits: readEdits(reader) }),
  apply(state, { revision, edits }) {
    if (revision !== state.schemas.revision) return { state, result: { kind: 'items', outcomes: ['conflict'] } };
    return { state: state.with({ schemas: state.schemas.withEdits(edits) }), result: DONE };
  },
};

export const changeSchemas: ChangeDefinition<ChangeSchemas, SchemasChanged, EditSchemas> = {
  kind: 'changeSchemas',
  plan(context, change) {
    const { request } = change;
    try {
      const { edits, ...result } = allowedEdits(context, change);
      const isNeeded = edits.length > 0 && !(request.kind === 'import' && request.isDryRun);
      return {
        command: isNeeded ? { kind: 'editSchemas', revision: context.state.schemas.revision, edits } : undefined,
        finish: (applied) =>
          itemOutcomes(applied)[0] === 'conflict' ? { kind: 'conflict' } : { kind: 'done', ...result },
      };
    } catch (error) {
      if (!(error instanceof RegistryError)) throw error;
      return { command: undefined, finish: () => ({ kind: 'refused', code: error.code, message: error.message }) };
    }
  },
};

function allowedEdits(context: PlanContext, { request, isRestore }: ChangeSchemas): PlannedEdits {
  const { schemas } = context.state;
  for (const [right, name] of rightsFor(schemas, request)) {
    if (!context.isAllowed(right, name)) throw denial(right, name);
  }
  if (awaitsRestore(context)) throw new RegistryError(REGISTRY_ERROR.notPermitted, RESTORE_AWAITED);
  const planned = planSchemas(schemas, request);
  const { sizeBytes } = schemas.withEdits(planned.edits);
  const excess = isRestore ? undefined : new MetadataRoom(context).takeBytes(sizeBytes - schemas.sizeBytes);
  if (excess !== undefined) throw new RegistryError(REGISTRY_ERROR.tooLarge, excess.errorMessage!);
  if (sizeBytes <= Math.max(SCHEMA_STATE_BYTES_MAX, schemas.sizeBytes)) return planned;
  context.onLimit?.(SCHEMA_BYTES);
  throw new RegistryError(
    REGISTRY_ERROR.tooLarge,
    `The registry has reached its limit of ${sizeText(SCHEMA_STATE_BYTES_MAX)}. Delete unused subjects permanently`,
  );
}
