import { assert } from '../../../std/assert.ts';
import type { Random } from '../../../std/environment.ts';
import { PRODUCER_IDS_SKIPPED } from '../metadata/producer-ids-skipped.ts';
import type { ChangeDefinition, CommandDefinition } from './change-definition.ts';

/**
 * A cluster's producer ids start at a random value above this. A producer can get its id before a backup is restored
 * into the cluster, and its batches would be mistaken for retries if the backup had the same id.
 */
const FIRST_ID_MIN = 2 ** 28;
/** Below 2^31, V8 keeps a number without allocating. */
const FIRST_ID_SPREAD = 6 * FIRST_ID_MIN;

export interface AllocateProducerIds {
  readonly kind: 'allocateProducerIds';
  readonly count: number;
}

export interface ProducerIdBlock {
  readonly first: number;
  readonly count: number;
}

export const allocateProducerIds: CommandDefinition<AllocateProducerIds> &
  ChangeDefinition<AllocateProducerIds, ProducerIdBlock> = {
  kind: 'allocateProducerIds',
  code: 6,
  write: (writer, { count }) => writer.uvarint(count),
  read: (reader) => ({ count: reader.uvarint() }),
  plan({ state, random }, { kind, count }) {
    const skipped = idsToSkip(state.nextProducerId, random);
    return {
      command: { kind, count: skipped + count },
      finish(applied) {
        assert(applied?.kind === 'producerIds', 'allocateProducerIds must return producer ids');
        return { first: applied.first + skipped, count };
      },
    };
  },
  apply(state, { count }) {
    const first = state.nextProducerId;
    return { state: state.with({ nextProducerId: first + count }), result: { kind: 'producerIds', first, count } };
  },
};

function idsToSkip(nextId: number, random: Pick<Random, 'next'>): number {
  if (nextId === 0) return FIRST_ID_MIN + Math.floor(random.next() * FIRST_ID_SPREAD);
  // A recovery or restore skipped from 0. The missing entries may have had the random start, which can be higher.
  const isStartUnknown = nextId % PRODUCER_IDS_SKIPPED === 0;
  return isStartUnknown ? Math.floor((1 + random.next()) * PRODUCER_IDS_SKIPPED) : 0;
}
