/** A state machine's file is missing, short or fails its checksum. Not fatal: the state is repaired from peers. */
export class StateDamageError extends Error {
  override name = 'StateDamageError';
}
