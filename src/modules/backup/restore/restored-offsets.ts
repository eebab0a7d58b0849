/**
 * Gives consumer groups their committed offsets for a topic that is about to be restored. An offset counts only while
 * its topic id exists, so the offsets and the topic appear together, and no consumer starts without its own.
 */
import pMap from 'p-map';
import type { CopiedGroups, GroupPositions } from '../../../admin-api/restore.ts';
import { definePeerService, json } from '../../../broker/calls/peer-service.ts';
import type { BrokerCore } from '../../../broker/module.ts';
import { ErrorCode, errorName, isRetriable } from '../../../kafka-protocol/error-codes.ts';
import { sleep } from '../../../std/sleep.ts';
import type { GroupCoordinator } from '../../groups/group-coordinator.ts';
import { RefusedError } from './execute-restore.ts';

interface NewTopic {
  readonly name: string;
  readonly topicId: string;
}

/** From the controller to a group's coordinator. It needs feature level 18. */
export const RESTORE_OFFSETS = definePeerService({
  name: 'restore.offsets',
  request: json<{ readonly topic: NewTopic; readonly positions: GroupPositions }>(),
  response: json<{ readonly errorCode: ErrorCode }>(),
});

const CALLS_MAX = 32;
const CALL_MS = 5_000;
/** A coordinator that has failed is replaced within this time. */
const PATIENCE_MS = 30_000;
const RETRY_MS = 200;

type Core = Pick<BrokerCore, 'cluster' | 'raft' | 'environment'>;

export class RestoredOffsets {
  readonly #core: Core;
  readonly #coordinator: GroupCoordinator;

  constructor(core: Core, coordinator: GroupCoordinator) {
    this.#core = core;
    this.#coordinator = coordinator;
    RESTORE_OFFSETS.serve(core.raft, async ({ topic, positions }) => ({
      errorCode: await this.#store(topic, positions),
    }));
  }

  /** Throws a {@link RefusedError} if a coordinator is unavailable. It is safe to repeat. */
  async commit(topic: NewTopic, groups: readonly GroupPositions[]): Promise<CopiedGroups> {
    const errorCodes = await pMap(groups, (positions) => this.#send(topic, positions), { concurrency: CALLS_MAX });
    const problems = groups.flatMap(({ group }, at) =>
      errorCodes[at] === ErrorCode.NONE ? [] : `Group ${group} did not take its offsets: ${reasonOf(errorCodes[at]!)}`,
    );
    return { copied: groups.length - problems.length, running: [], problems };
  }

  async #send(topic: NewTopic, positions: GroupPositions): Promise<ErrorCode> {
    const { raft, environment } = this.#core;
    const { group } = positions;
    const endMs = environment.clock.monotonicMs() + PATIENCE_MS;
    while (environment.clock.monotonicMs() < endMs) {
      const leader = (await this.#coordinator.placeOf(group)) && this.#coordinator.leaderOf(group);
      const call = leader === undefined ? undefined : RESTORE_OFFSETS.call(raft, leader, { topic, positions }, CALL_MS);
      const response = await call?.catch(() => undefined);
      if (response !== undefined && !isRetriable(response.errorCode)) return response.errorCode;
      await sleep(environment.timers, RETRY_MS);
    }
    throw new RefusedError(
      `Group ${group} has no coordinator to take its committed offsets. Try again, or restore no offsets with --no-groups`,
    );
  }

  async #store({ name, topicId }: NewTopic, { group, offsets }: GroupPositions): Promise<ErrorCode> {
    if (!(await this.#coordinator.refreshTopics())) return ErrorCode.COORDINATOR_LOAD_IN_PROGRESS;
    const existing = this.#core.cluster.image.topics.get(name);
    // The offsets of the topic that has the name now must stay.
    if (existing !== undefined && existing.topicId !== topicId) return ErrorCode.TOPIC_ALREADY_EXISTS;
    const shard = this.#coordinator.shardOf(group);
    if (typeof shard === 'number') return shard;
    const named = offsets.map((offset) => ({ ...offset, topic: name, topicId }));
    // A consumer of the deleted topic would go on at its own position, which may be beyond the restored records.
    const errorCode = existing === undefined ? await shard.removeReadersOf(group, name) : ErrorCode.NONE;
    if (errorCode !== ErrorCode.NONE) return errorCode;
    return new Promise((resolve) => shard.offsets.restore(group, named, resolve));
  }
}

function reasonOf(errorCode: ErrorCode): string {
  return errorCode === ErrorCode.GROUP_ID_NOT_FOUND ? 'it is a share group now' : errorName(errorCode);
}
