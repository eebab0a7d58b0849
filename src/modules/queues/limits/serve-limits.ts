import type { MetadataImage } from '../../../broker/cluster/metadata/metadata-image.ts';
import type { BrokerCore } from '../../../broker/module.ts';
import type { LedShares } from '../led-shares.ts';
import type { GroupLedgers } from './group-ledgers.ts';
import { NUDGE, REQUEST_PERMITS } from './permit-calls.ts';

/** Connects this broker's ledgers and partitions to the other brokers, and to changes of configs and coordinators. */
export function serveLimits(
  { cluster, raft }: Pick<BrokerCore, 'cluster' | 'raft'>,
  shares: LedShares,
  ledgers: GroupLedgers,
): void {
  REQUEST_PERMITS.serve(raft, async (request) => ({ grant: await ledgers.grant(request) }));
  NUDGE.serve(raft, ({ groupId }) => {
    shares.permits.of(groupId)?.nudge();
    return {};
  });
  cluster.routes.onLeadersChanged(() => {
    shares.permits.reviewAll();
    ledgers.review();
  });
  let known: MetadataImage['groupConfigs'] = cluster.image.groupConfigs;
  cluster.onImageChanged(({ groupConfigs }) => {
    if (groupConfigs === known) return;
    shares.didChangeConfigs(known);
    ledgers.dropUnlimited();
    known = groupConfigs;
  });
}
