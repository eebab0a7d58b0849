/**
 * Malformed input from a peer. It closes that connection and affects nothing else. `path` names the field, such as
 * `topics[3].partitions[0].records`.
 */
export class ProtocolError extends Error {
  override name = 'ProtocolError';
  readonly reason: string;
  readonly path: string;

  constructor(reason: string, path = '') {
    super(path === '' ? reason : `${reason} in ${path}`);
    this.reason = reason;
    this.path = path;
  }

  /** Returns a copy with `name` or `[index]` prepended to the path. */
  within(segment: string): ProtocolError {
    const separator = this.path === '' || this.path.startsWith('[') ? '' : '.';
    return new ProtocolError(this.reason, `${segment}${separator}${this.path}`);
  }
}

/** Compressed data, which may be valid, expands beyond the caller's limit. */
export class ExpansionError extends ProtocolError {}
