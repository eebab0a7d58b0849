/** A broken invariant. It is deliberately never handled: the broker stops rather than run in an unknown state. */
export class InvariantError extends Error {
  override name = 'InvariantError';
}

/** Throws an {@link InvariantError} unless `condition` holds. Also active in production. */
export function assert(condition: unknown, message: string): asserts condition {
  if (!condition) throw new InvariantError(message);
}

/** For hot paths, where {@link assert} would build its message in every call. */
export function violated(message: string): never {
  throw new InvariantError(message);
}

/** Marks a branch that the types rule out. Throws if external data reaches it anyway. */
export function unreachable(value: never, what: string): never {
  throw new InvariantError(`Unexpected ${what}: ${JSON.stringify(value)}`);
}
