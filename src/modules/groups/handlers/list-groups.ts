/**
 * ListGroups (16): the groups that this broker coordinates. Clients merge the responses of all brokers.
 *
 * Version notes: 4+ states; 5+ types. Both can be filtered, ignoring case as Kafka does.
 */

import { type AnyHandler, defineHandler } from '../../../broker/network/dispatch.ts';
import { CLUSTER, GROUP } from '../../../broker/security/rights.ts';
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import { listGroupsApi } from '../../../kafka-protocol/messages/list-groups.ts';
import type { GroupCoordinator } from '../group-coordinator.ts';

export function listGroupsHandler(coordinator: GroupCoordinator): AnyHandler {
  return defineHandler({
    api: listGroupsApi,
    access: [CLUSTER.describe, GROUP.describe],
    handle({ statesFilter, typesFilter }, { rights }) {
      const maySeeAll = rights.has(CLUSTER.describe);
      const hasState = matcher(statesFilter);
      const hasType = matcher(typesFilter);
      const groups = [];
      let errorCode = coordinator.listingError();
      for (const shard of coordinator.shards()) {
        const availability = shard.availability();
        // Otherwise a loading shard would make the list silently incomplete.
        if (availability === ErrorCode.COORDINATOR_LOAD_IN_PROGRESS) errorCode = availability;
        if (availability !== ErrorCode.NONE) continue;
        for (const { groupId, type, protocolType, state } of shard.list()) {
          if (!hasState(state) || !hasType(type)) continue;
          if (!maySeeAll && !rights.has(GROUP.describe, groupId)) continue;
          groups.push({ groupId, protocolType, groupState: state, groupType: type });
        }
      }
      return { errorCode, groups };
    },
  });
}

function matcher(filter: readonly string[]): (value: string) => boolean {
  const wanted = new Set(filter.map((each) => each.toLowerCase()));
  return (value) => wanted.size === 0 || wanted.has(value.toLowerCase());
}
