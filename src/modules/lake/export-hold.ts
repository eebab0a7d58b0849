/** Keeps expired records until they are exported, and warns as they near the limit. */
import type { BrokerCore } from '../../broker/module.ts';
import { RetentionHold } from '../../broker/partition/retention-hold.ts';

/** A warning is logged from this fraction of the limit on. */
const WARNING_SHARE = 0.5;
const WARNING_INTERVAL_MS = 60_000;

export function exportHold({ config, environment: { clock }, log, isSpaceShort }: BrokerCore): RetentionHold {
  const bytesMax = config['iceberg.retention.hold.bytes'];
  let warnedMs = Number.NEGATIVE_INFINITY;
  const warn = (): void => {
    const { heldBytes } = hold;
    if (heldBytes < bytesMax * WARNING_SHARE || clock.monotonicMs() < warnedMs + WARNING_INTERVAL_MS) return;
    warnedMs = clock.monotonicMs();
    log.warn(
      { heldBytes, bytesMax },
      'Retention is waiting for the Iceberg export; above iceberg.retention.hold.bytes, records are deleted unexported',
    );
  };
  const hold: RetentionHold = new RetentionHold({ bytesMax, isSpaceShort, onDecided: warn });
  return hold;
}
