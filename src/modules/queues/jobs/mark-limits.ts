import type { Limit } from '../../../broker/limits/limit.ts';
import { MARK_RANGES_MAX } from '../../../broker/partition/shares/letter-marks.ts';

export const HANDLED_LETTERS: Limit = {
  name: 'handled-dead-letters',
  code: 'queue-limit',
  unit: 'ranges of handled dead jobs',
  per: 'share group and partition',
  setBy: MARK_RANGES_MAX,
  cause: 'A group remembers each dead job that was retried, discarded or resent, for as long as its letter may exist',
  consequence: 'No further dead jobs of that partition can be retried, discarded or resent',
  remedy:
    'Each retry, discard or resend also frees the ranges that are over an hour older than the oldest letter, so export the oldest letters and trim the dead-letter topic',
};
