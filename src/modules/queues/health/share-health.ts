/** What a leader has seen of one share group's failures and waits, for doctor, the metrics and the console. */
import type { OffsetSpan } from '../../../broker/partition/shares/offset-ranges.ts';
import type { Settlement } from '../../../broker/partition/shares/settlement.ts';
import type { ShareHost } from '../share-host.ts';

export class ShareHealth {
  constructor(_host: ShareHost) {}

  /** Gets the settlements once they are applied, each with its reason. */
  noteSettled(_settlements: readonly Settlement[]): void {}

  /** Gets the offsets that have never been delivered, whenever the log has changed. */
  noteBacklog(_backlog: OffsetSpan): void {}
}
