/** A broker rejects a command. The message is for the operator, and travels to the client. */
export class CommandRefusal extends Error {
  override name = 'CommandRefusal';
}
