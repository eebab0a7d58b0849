/** An expected failure of a command. The message is printed for the user. */
export class ClusterError extends Error {
  override name = 'ClusterError';
}
