import type { Outcome } from '../controller/change-outcomes.ts';
import { OK } from '../controller/change-outcomes.ts';
import { readList, writeList } from '../metadata/list-codec.ts';
import { withRetentionPaused } from '../metadata/paused-retention.ts';
import { PRODUCER_IDS_SKIPPED } from '../metadata/producer-ids-skipped.ts';
import { hasAt, RECOVERY_LEVEL } from '../migrations/earlier-levels.ts';
import { SCHEMA_IDS_SKIPPED } from '../schemas/schema-state.ts';
import { DONE } from './applied.ts';
import type { ChangeDefinition, CommandDefinition } from './change-definition.ts';

/** Far more ids than the lost metadata entries can have allocated. */
export const IDS_SKIPPED = 1_000_000;

/**
 * Retires data directories that an operator declared lost. Their brokers stay registered, so that they can return with
 * empty directories.
 */
export interface RetireStores {
  readonly kind: 'retireStores';
  readonly storeIds: readonly string[];
  /** Set if the end of the metadata log, and with it some id allocations and config changes, may be lost. */
  readonly skipsIds: boolean;
}

export const retireStores: CommandDefinition<RetireStores> & ChangeDefinition<RetireStores, Outcome> = {
  kind: 'retireStores',
  code: 50,
  write(writer, { storeIds, skipsIds }) {
    writeList(writer, storeIds, (storeId) => writer.compactString(storeId));
    writer.bool(skipsIds);
  },
  read: (reader) => ({ storeIds: readList(reader, () => reader.compactString()), skipsIds: reader.bool() }),
  plan: (_, change) => ({ command: change, finish: () => OK }),
  apply(state, { storeIds, skipsIds }) {
    const unanswerable = [...state.deletionMarkers.values()].filter(({ storeId }) => storeIds.includes(storeId));
    const skip = Number(skipsIds);
    const { schemas } = state;
    return {
      state: (skipsIds ? withRetentionPaused(state) : state).with({
        featureLevel: Math.max(state.featureLevel, RECOVERY_LEVEL),
        retiredStores: new Set([...state.retiredStores, ...storeIds]),
        deletionMarkers: state.deletionMarkers.withChanges(
          [],
          unanswerable.map(({ replicaId }) => replicaId),
        ),
        nextGroupId: state.nextGroupId + skip * IDS_SKIPPED,
        nextReplicaId: state.nextReplicaId + skip * IDS_SKIPPED,
        nextProducerId: state.nextProducerId + skip * PRODUCER_IDS_SKIPPED,
        schemas:
          skipsIds && hasAt(state.featureLevel, 'schemas')
            ? schemas.withNextId(schemas.nextId + SCHEMA_IDS_SKIPPED)
            : schemas,
      }),
      result: DONE,
    };
  },
};
