/**
 * A catch-up has invalid content: a bad checksum, a gap or an early end. The state machine keeps its previous state,
 * and the leader retries after a pause.
 */
export class CatchUpDataError extends Error {
  override name = 'CatchUpDataError';
}
