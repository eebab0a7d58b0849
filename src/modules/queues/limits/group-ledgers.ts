/** Serves the requests for permits of the groups that this broker coordinates. */
import type { Cluster } from '../../../broker/cluster/cluster.ts';
import type { ShareConfigs } from '../../../broker/config/share-configs.ts';
import type { GroupCoordinator } from '../../groups/group-coordinator.ts';
import type { ShareGroups } from '../../groups/share/share-groups.ts';
import { leaseMs } from '../record-locks.ts';
import type { Situation } from './core/ledger.ts';
import { type Grant, hasLimits, limitsOf, type PermitRequest } from './core/types.ts';
import { KeptLedger, type LedgerTime } from './kept-ledger.ts';
import { NUDGE, PERMIT_TIMEOUT_MS } from './permit-calls.ts';

/** Covers the time between two heartbeats of a leader, and the grace of a lease that holds a key. */
const SILENCE_MARGIN_MS = 5000;
const UNKNOWN_GROUP_RETRY_MS = 1000;

export interface GroupLedgersOptions extends LedgerTime {
  readonly cluster: Pick<Cluster, 'image' | 'routes'>;
  readonly coordinator: Pick<GroupCoordinator, 'shareGroupsOf' | 'shards'>;
  readonly configsOf: (groupId: string) => ShareConfigs;
}

export class GroupLedgers {
  readonly #options: GroupLedgersOptions;
  readonly #kept = new Map<string, KeptLedger>();

  constructor(options: GroupLedgersOptions) {
    this.#options = options;
  }

  /** The grant is committed first, so the next coordinator knows of it, and a deposed one grants nothing. */
  async grant(request: PermitRequest): Promise<Grant | undefined> {
    const { cluster, clock, configsOf } = this.#options;
    const { groupId } = request;
    const groups = this.#coordinated(groupId);
    // If only the leader knows of limits, one of the two has outdated configs.
    if (groups === undefined || !hasLimits(configsOf(groupId))) return undefined;
    if (!groups.has(groupId)) return grantOfUnknownGroup(request);

    const kept = this.#keptOf(groupId, groups);
    const situation = this.#situationOf(groupId, groups);
    const { permits, shortage, nudged } = kept.ledger.handle(request, situation);
    for (const broker of nudged)
      NUDGE.call(cluster.routes, broker, { groupId }, PERMIT_TIMEOUT_MS).catch(() => undefined);
    if (!(await kept.store())) return undefined;
    if (shortage === undefined) return { permits };
    const retryInMs = Math.max(0, Math.ceil(shortage.retryInMs - (clock.monotonicMs() - situation.nowMs)));
    return { permits, shortage: { ...shortage, retryInMs } };
  }

  /** Forgets the ledgers that are no longer needed. To be called when configs or coordinators have changed. */
  review(): void {
    const { configsOf } = this.#options;
    for (const [groupId, kept] of this.#kept) {
      const groups = this.#coordinated(groupId);
      const isNeeded = groups?.has(groupId) && kept.isCurrentIn(groups) && hasLimits(configsOf(groupId));
      if (!isNeeded) this.#kept.delete(groupId);
    }
  }

  /** Deletes the ledgers of groups whose limits have been removed. */
  dropUnlimited(): void {
    this.review();
    for (const [groupId, groups] of this.#stored())
      if (!hasLimits(this.#options.configsOf(groupId))) void groups.storeLedger(groupId, null);
  }

  /** For a test that has skipped time. */
  async age(byMs: number): Promise<void> {
    const all = this.#stored().map(([groupId, groups]) => this.#keptOf(groupId, groups));
    for (const { ledger } of all) ledger.age(byMs);
    await Promise.all(all.map((kept) => kept.store()));
  }

  #coordinated(groupId: string): ShareGroups | undefined {
    const groups = this.#options.coordinator.shareGroupsOf(groupId);
    return 'errorCode' in groups || !groups.isServing ? undefined : groups;
  }

  #stored(): [groupId: string, groups: ShareGroups][] {
    return Array.from(this.#options.coordinator.shards(), ({ shares }) => shares)
      .filter(({ isServing }) => isServing)
      .flatMap((groups) => Array.from(groups.ledgers.keys(), (groupId): [string, ShareGroups] => [groupId, groups]));
  }

  #keptOf(groupId: string, groups: ShareGroups): KeptLedger {
    if (!this.#kept.get(groupId)?.isCurrentIn(groups))
      this.#kept.set(groupId, new KeptLedger(groupId, groups, this.#options));
    return this.#kept.get(groupId)!;
  }

  #situationOf(groupId: string, groups: ShareGroups): Situation {
    const { cluster, clock, configsOf } = this.#options;
    const configs = configsOf(groupId);
    return {
      ...limitsOf(configs),
      nowMs: clock.monotonicMs(),
      silenceMs: Math.max(leaseMs(configs), PERMIT_TIMEOUT_MS) + SILENCE_MARGIN_MS,
      // This broker's metadata may be older than the group, which forgets a topic only once it is sure of its deletion.
      hasTopic: (topicId) =>
        cluster.image.topicById(topicId) !== undefined ||
        groups.stateOf(groupId).topics.some((topic) => topic.topicId === topicId),
    };
  }
}

/** A group that the coordinator has lost in a recovery comes back when its members join again. */
function grantOfUnknownGroup({ reports }: PermitRequest): Grant {
  const permits = reports.map(() => 0);
  return reports.some(({ wanted }) => wanted > 0)
    ? { permits, shortage: { retryInMs: UNKNOWN_GROUP_RETRY_MS } }
    : { permits };
}
