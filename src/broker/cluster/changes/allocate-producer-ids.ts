import { assert } from '../../../std/assert.ts';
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
    const skipped = state.nextProducerId === 0 ? FIRST_ID_MIN + Math.floor(random.next() * FIRST_ID_SPREAD) : 0;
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
