import { LEVEL } from '../../../std/feature-level.ts';
import type { Outcome } from '../change-outcomes.ts';
import { OK } from '../change-outcomes.ts';
import { readList, writeList } from '../list-codec.ts';
import { DONE } from './applied.ts';
import type { ChangeDefinition, CommandDefinition } from './change-definition.ts';

/** Far more than the entries that a metadata replica can lack would have given out. */
const IDS_SKIPPED = 1_000_000;
const PRODUCER_IDS_SKIPPED = 1_000_000_000;

/**
 * Data directories that an operator declared lost. Their brokers stay registered, so that an empty directory can take
 * each one's place. The command raises the cluster to its own feature level, because the usual way needs every
 * registered broker to answer; the caller has checked that all others know the level.
 */
export interface RetireStores {
  readonly kind: 'retireStores';
  readonly storeIds: readonly string[];
  /** The end of the metadata log may be lost, and with it the knowledge of which ids are in use. */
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
    const unanswerable = [...state.tombstones.values()].filter(({ storeId }) => storeIds.includes(storeId));
    const skip = Number(skipsIds);
    return {
      state: state.with({
        featureLevel: Math.max(state.featureLevel, LEVEL.recovery),
        retiredStores: new Set([...state.retiredStores, ...storeIds]),
        tombstones: state.tombstones.withChanges(
          [],
          unanswerable.map(({ replicaId }) => replicaId),
        ),
        nextGroupId: state.nextGroupId + skip * IDS_SKIPPED,
        nextReplicaId: state.nextReplicaId + skip * IDS_SKIPPED,
        nextProducerId: state.nextProducerId + skip * PRODUCER_IDS_SKIPPED,
      }),
      result: DONE,
    };
  },
};
