/** The rows of the table. */

export interface Client {
  readonly library: string;
  /** A library has no mode `idempotent` if it is idempotent by default, or cannot be. */
  readonly mode: 'default' | 'idempotent';
  readonly label: string;
  /** What a successful send promises. With `acks=0` that is nothing. */
  readonly promise: 'nothing' | 'at least once' | 'exactly once';
  /** How many applications run side by side. */
  readonly copies: number;
}

export const PLAIN_KAFKAJS = 'kafkajs';
export const REPAIRED_KAFKAJS = 'kafkajs-repaired';

const inBothModes = (library: string, name = library): Client[] => [
  { library, mode: 'default', label: name, promise: 'at least once', copies: 1 },
  { library, mode: 'idempotent', label: `${name}, idempotent`, promise: 'exactly once', copies: 1 },
];
const idempotentByDefault = (library: string, name = library): Client => ({
  library,
  mode: 'default',
  label: `${name} (idempotent by default)`,
  promise: 'exactly once',
  copies: 1,
});

export const CLIENTS: readonly Client[] = [
  ...inBothModes(PLAIN_KAFKAJS),
  ...inBothModes(REPAIRED_KAFKAJS, 'kafkajs with the repairs'),
  idempotentByDefault('java', 'Java'),
  ...inBothModes('librdkafka'),
  // It is chance whether its consumer meets two refused connections in a row, which ends it.
  { ...idempotentByDefault('kafka-python'), label: 'kafka-python (idempotent by default), 4 copies', copies: 4 },
  ...inBothModes('aiokafka'),
  // It is chance whether a short fault meets a writer's poll of the metadata, or a reader's commit.
  {
    library: 'kafka-go',
    mode: 'default',
    label: 'kafka-go (acks=0, no idempotence), 16 copies',
    promise: 'nothing',
    copies: 16,
  },
  ...inBothModes('sarama'),
  idempotentByDefault('franz-go'),
];

export const LIBRARIES: readonly string[] = [...new Set(CLIENTS.map(({ library }) => library))];
/** kafkajs is a dependency of the project. */
export const LIBRARIES_TO_INSTALL: readonly string[] = LIBRARIES.filter(
  (library) => library !== PLAIN_KAFKAJS && library !== REPAIRED_KAFKAJS,
);
