/** Collects the progress of a restore from all brokers. */

import type { Left } from '../../../admin-api/restore.ts';
import { definePeerService, json } from '../../../broker/calls/peer-service.ts';
import type { ClusterController } from '../../../broker/cluster/controller/cluster-controller.ts';
import { originOf, type PartitionPlacement } from '../../../broker/cluster/metadata/metadata-image.ts';
import type { MetadataState } from '../../../broker/cluster/metadata/metadata-state.ts';
import { isRestored } from '../../../broker/cluster/metadata/restored-from.ts';
import { PartitionStateMachine } from '../../../broker/partition/partition-state-machine.ts';
import type { RaftDriver } from '../../../raft/driver/raft-driver.ts';
import type { BrokerId } from '../../../std/brands.ts';
import type { RecordCopies } from './record-copies.ts';
import type { StalledReplicas } from './stalled-replicas.ts';

interface RemainingRequest {
  readonly index: number;
  /** Undefined for a cluster restore. */
  readonly topicId?: string | undefined;
}

export const LEFT = definePeerService({
  name: 'restore.left',
  request: json<RemainingRequest>(),
  response: json<Left>(),
});

/** Shorter than the five seconds that the client waits for a status. */
const ANSWER_MS = 3_000;

export class RestoreProgress {
  readonly #controller: ClusterController;
  readonly #driver: RaftDriver;
  readonly #copies: Pick<RecordCopies, 'problemOf'>;
  readonly #stalled: StalledReplicas;

  constructor(
    controller: ClusterController,
    driver: RaftDriver,
    copies: Pick<RecordCopies, 'problemOf'>,
    stalled: StalledReplicas,
  ) {
    this.#controller = controller;
    this.#driver = driver;
    this.#copies = copies;
    this.#stalled = stalled;
    LEFT.serve(driver, (request) => this.#left(request));
  }

  /** Queries all brokers. `topicId` is given for a topic restore. */
  async ask(topicId?: string): Promise<ReadonlyMap<BrokerId, Left>> {
    const { image } = this.#controller;
    const question = { index: image.appliedIndex, topicId };
    const ask = async (broker: BrokerId): Promise<[BrokerId, Left]> => {
      const answer = await LEFT.call(this.#driver, broker, question, ANSWER_MS).catch(() => undefined);
      return [broker, answer ?? { problem: 'It is not responding' }];
    };
    return new Map(await Promise.all([...image.brokers.keys()].map(ask)));
  }

  /** Every partition has a leader. */
  isServing(topicId?: string): boolean {
    for (const { groupId } of placementsIn(this.#controller.image, topicId)) {
      if (this.#driver.leaderOf(groupId)?.ready !== true) return false;
    }
    return true;
  }

  /** Every partition has a leader, and every replica has all of its records. */
  async isOver(topicId?: string): Promise<boolean> {
    return this.isServing(topicId) && [...(await this.ask(topicId)).values()].every(({ replicas }) => replicas === 0);
  }

  /** Reports nothing until the local metadata is at least as new as the requester's. */
  #left({ index, topicId }: RemainingRequest): Left {
    const { image, brokerId } = this.#controller;
    if (image.appliedIndex < index) return {};
    const waiting = new Map(this.#driver.replicasAwaitingState().map(({ groupId, problem }) => [groupId, problem]));
    const unfinished = new Set<PartitionPlacement | undefined>();
    let copying = 0;
    let problem: string | undefined;
    for (const placement of placementsIn(image, topicId)) {
      const { groupId } = placement;
      const own = [...placement.replicas, ...placement.removing].find((replica) => replica.brokerId === brokerId);
      // Partitions that were added later have nothing to restore.
      if (own === undefined || (topicId !== undefined && originOf(image, topicId, placement) === undefined)) continue;
      const group = this.#driver.get(groupId);
      if (group?.replicaId === own.replicaId && !waiting.has(groupId)) {
        const { stateMachine } = group;
        // A snapshot transfer from a leader that is still copying lacks the restored records.
        if (!(stateMachine instanceof PartitionStateMachine) || (stateMachine.isFilled && stateMachine.hasAllRecords))
          continue;
        if (stateMachine.isFilled) copying++;
      }
      unfinished.add(placement);
      problem ??= waiting.get(groupId) ?? this.#copies.problemOf(groupId);
    }
    const stalled = this.#stalled
      .list()
      .filter((each) => unfinished.has(image.topicById(each.topicId)?.partitions[each.partition]));
    return { replicas: unfinished.size, copying, problem, stalled: stalled.length > 0 ? stalled : undefined };
  }
}

function* placementsIn(image: MetadataState, topicId: string | undefined): Generator<PartitionPlacement> {
  if (topicId !== undefined) {
    yield* image.topicById(topicId)?.partitions ?? [];
    return;
  }
  const { restored } = image;
  if (restored === undefined) return;
  for (const { partitions } of image.topics.values()) {
    for (const placement of partitions) if (isRestored(restored, placement.groupId)) yield placement;
  }
}
