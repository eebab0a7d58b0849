/**
 * Corruption in a partition's files: a missing or short file, a checksum mismatch, or a state file that does not match
 * its checkpoint. The corrupt range is never served, truncated or skipped. It is repaired from other replicas.
 */
import { StateDamageError } from '../../../raft/state-damage-error.ts';

export class PartitionDamageError extends StateDamageError {
  override name = 'PartitionDamageError';
  /** Relative to the data directory. */
  readonly path: string;

  constructor(path: string, flaw: string) {
    super(`Corruption in ${path}: ${flaw}`);
    this.path = path;
  }
}
