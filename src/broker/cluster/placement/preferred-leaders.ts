/**
 * Preferred leader election on request. {@link LeaderBalancer} does the same gradually in the background.
 *
 *     partition.prefer: groups, time left → an error code for each
 */

import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import type { RaftGroups } from '../../../raft/raft-group.ts';
import type { BrokerId, GroupId } from '../../../std/brands.ts';
import type { Clock } from '../../../std/environment.ts';
import { definePeerService, json } from '../../calls/peer-service.ts';
import type { PartitionLog } from '../../partition/partition-log.ts';
import type { BrokerRoutes } from '../membership/broker-routes.ts';
import type { MetadataStateMachine } from '../metadata/metadata-state-machine.ts';
import type { PartitionRegistry } from '../partition-registry.ts';

export const PREFER = definePeerService({
  name: 'partition.prefer',
  request: json<Question>(),
  response: json<{ errorCodes: readonly ErrorCode[] }>(),
});

/** Time reserved for the response. */
const MARGIN_MS = 100;

export interface PreferredLeadersOptions {
  readonly brokerId: BrokerId;
  readonly raft: Pick<RaftGroups, 'serve' | 'isBrokerLive'>;
  readonly routes: Pick<BrokerRoutes, 'leaderOf' | 'request' | 'isStopping'>;
  readonly registry: PartitionRegistry;
  readonly stateMachine: MetadataStateMachine;
  readonly clock: Clock;
}

interface Question {
  readonly groupIds: readonly GroupId[];
  readonly timeoutMs: number;
}

export class PreferredLeaders {
  readonly #options: PreferredLeadersOptions;

  constructor(options: PreferredLeadersOptions) {
    this.#options = options;
    PREFER.serve(options.raft, async (question) => ({ errorCodes: await this.#preferHere(question) }));
  }

  /** Per group: NONE, ELECTION_NOT_NEEDED, or an error such as PREFERRED_LEADER_NOT_AVAILABLE (offline or lagging). */
  async elect(groupIds: readonly GroupId[], timeoutMs: number): Promise<ReadonlyMap<GroupId, ErrorCode>> {
    const { brokerId, routes } = this.#options;
    const byLeader = Map.groupBy(new Set(groupIds), (groupId) => routes.leaderOf(groupId)?.leader);
    const codes = new Map<GroupId, ErrorCode>();
    await Promise.all(
      [...byLeader].map(async ([leader, led]) => {
        const question = { groupIds: led, timeoutMs: timeoutMs - MARGIN_MS };
        const answers =
          leader === brokerId ? await this.#preferHere(question) : await this.#ask(leader, question, timeoutMs);
        for (const [i, groupId] of led.entries()) codes.set(groupId, answers[i]!);
      }),
    );
    return codes;
  }

  async #ask(leader: BrokerId | undefined, question: Question, timeoutMs: number): Promise<readonly ErrorCode[]> {
    const all = (errorCode: ErrorCode) => question.groupIds.map(() => errorCode);
    if (leader === undefined) return all(ErrorCode.PREFERRED_LEADER_NOT_AVAILABLE);
    try {
      return (await PREFER.call(this.#options.routes, leader, question, timeoutMs)).errorCodes;
    } catch {
      return all(ErrorCode.REQUEST_TIMED_OUT);
    }
  }

  /** Sequential, because each transfer shifts a partition's load. */
  async #preferHere({ groupIds, timeoutMs }: Question): Promise<readonly ErrorCode[]> {
    const { clock, registry } = this.#options;
    const endMs = clock.monotonicMs() + timeoutMs;
    const codes: ErrorCode[] = [];
    for (const groupId of groupIds) {
      const log = registry.byGroup(groupId);
      codes.push(clock.monotonicMs() < endMs ? await this.#prefer(log) : ErrorCode.REQUEST_TIMED_OUT);
    }
    return codes;
  }

  async #prefer(log: PartitionLog | undefined): Promise<ErrorCode> {
    const { brokerId, raft, routes, stateMachine } = this.#options;
    if (log?.group.role !== 'leader') return ErrorCode.NOT_LEADER_OR_FOLLOWER;
    const preferred = stateMachine.image.topicById(log.topicId)?.partitions[log.partition]?.replicas[0]?.brokerId;
    if (preferred === undefined) return ErrorCode.UNKNOWN_TOPIC_OR_PARTITION;
    if (preferred === brokerId) return ErrorCode.ELECTION_NOT_NEEDED;
    const isReady =
      raft.isBrokerLive(preferred) && !routes.isStopping(preferred) && log.group.inSyncBrokers.includes(preferred);
    const isMoved = isReady && (await log.group.transferLeadership(preferred));
    return isMoved ? ErrorCode.NONE : ErrorCode.PREFERRED_LEADER_NOT_AVAILABLE;
  }
}
