/** Thrown by a Hello handler. The caller receives the message. */
export class HelloRefusedError extends Error {
  override name = 'HelloRefusedError';
}
