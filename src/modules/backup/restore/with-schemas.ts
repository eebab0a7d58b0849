import type { MetadataState } from '../../../broker/cluster/metadata/metadata-state.ts';
import { SchemaState } from '../../../broker/cluster/schemas/schema-state.ts';
import { BackupDamageError } from '../../bucket/backup-folder.ts';
import type { FoundPoint } from '../points/restorable-point.ts';
import { SCHEMAS_PART } from '../points/verify-point.ts';
import type { Hole } from './repair-point.ts';

/** Adds the registry's state, which a point keeps in an object of its own, to the point's metadata. */
export async function withSchemas(
  { folder, point }: FoundPoint,
  captured: MetadataState,
  skipsDamaged: boolean,
): Promise<{ captured: MetadataState; holes: Hole[] }> {
  if (point.schemas === undefined) return { captured, holes: [] };
  try {
    return {
      captured: captured.with({ schemas: SchemaState.decode(await folder.readPlace(point.schemas)) }),
      holes: [],
    };
  } catch (error) {
    if (!(error instanceof BackupDamageError)) throw error;
    if (skipsDamaged)
      return { captured, holes: [{ ...SCHEMAS_PART, from: 0, to: 0, isStateLost: true, problem: error.message }] };
    throw new BackupDamageError(
      `Recovery point ${point.number} lacks its schemas: ${error.message}. Choose another point with --point, or restore the rest with --skip-damaged`,
    );
  }
}
