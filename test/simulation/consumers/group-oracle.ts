/** Checks the commands of the group coordinator in log order, as they are first applied. */
import { ErrorCode } from '../../../src/kafka-protocol/error-codes.ts';
import {
  type AppliedConsumerState,
  applyConsumerChange,
  type ConsumerChange,
  type ConsumerState,
} from '../../../src/modules/groups/consumer/consumer-state.ts';
import type { DurableGroup, GroupCommand, OffsetCommit } from '../../../src/modules/groups/group-command.ts';

interface Generation {
  readonly number: number;
  /** Instance ids, or else member ids. */
  readonly members: ReadonlySet<string>;
}

export class GroupOracle {
  readonly #fail: (what: string) => void;
  /** `group/topic/partition/offset` */
  readonly #commits = new Set<string>();
  readonly #generations = new Map<string, Generation>();
  readonly #consumers = new Map<string, AppliedConsumerState>();
  onCommit: (commit: OffsetCommit) => void = () => undefined;
  /** Conversions of groups that had members. */
  upgrades = 0;
  downgrades = 0;

  constructor(fail: (what: string) => void) {
    this.#fail = fail;
  }

  isCommitted(group: string, topic: string, partition: number, offset: number): boolean {
    return this.#commits.has(`${group}/${topic}/${partition}/${offset}`);
  }

  consumerState(group: string): ConsumerState | undefined {
    return this.#consumers.get(group);
  }

  /** Returns whether the command changed what members are assigned. */
  applied(command: GroupCommand, result: ErrorCode): boolean {
    if (result !== ErrorCode.NONE) return false;
    switch (command.kind) {
      case 'commitOffsets':
      case 'commitPending':
        for (const { topic, partition, offset } of command.offsets) {
          this.#commits.add(`${command.groupId}/${topic}/${partition}/${offset}`);
        }
        this.onCommit(command);
        return false;
      case 'writeGroup':
        this.#wroteGeneration(command.group);
        return true;
      case 'changeConsumerGroup':
        this.#changedConsumers(command.groupId, command.change);
        return true;
      case 'changeShareGroup':
      case 'storeLedger':
        return false;
      case 'deleteGroup':
      case 'deleteOffsets':
        this.#generations.delete(command.groupId);
        if (this.#consumers.get(command.groupId)?.members.size === 0) this.#consumers.delete(command.groupId);
        return false;
      case 'removeMembers':
        return false;
    }
  }

  #wroteGeneration({ groupId, generation, members }: DurableGroup): void {
    const ids = members.map(({ memberId, groupInstanceId }) => groupInstanceId ?? memberId);
    const known = this.#generations.get(groupId);
    const consumers = this.#consumers.get(groupId);
    const before = consumers?.header.assignmentEpoch ?? known?.number ?? generation;
    if (generation < before) this.#fail(`Group ${groupId} goes back from generation ${before} to ${generation}`);
    const stranger = generation === known?.number ? ids.find((id) => !known.members.has(id)) : undefined;
    if (stranger !== undefined) this.#fail(`Generation ${generation} of ${groupId} has a new member ${stranger}`);
    this.#generations.set(groupId, { number: generation, members: new Set(ids) });
    if (consumers?.members.size) this.downgrades++;
    this.#consumers.delete(groupId);
  }

  #changedConsumers(groupId: string, change: ConsumerChange): void {
    const known = this.#consumers.get(groupId);
    const generation = this.#generations.get(groupId)?.number ?? 0;
    const { epoch = generation, assignmentEpoch = generation } = known?.header ?? {};
    if (change.epoch < epoch || change.assignmentEpoch < assignmentEpoch) {
      this.#fail(`Group ${groupId} goes back from epoch ${epoch} to ${change.epoch}`);
    }
    for (const { memberId, current } of change.members) {
      const before = known?.members.get(memberId)?.current.epoch ?? 0;
      if (current !== null && current.epoch >= 0 && current.epoch < Math.max(1, before)) {
        this.#fail(`Member ${memberId} of ${groupId} goes from epoch ${before} to ${current.epoch}`);
      }
    }
    // After a restore, the first change may continue a state that was never applied here.
    const state = applyConsumerChange(known, change);
    if (state === undefined) return;
    if (known === undefined && change.members.some(({ profile }) => profile?.classic)) this.upgrades++;
    this.#consumers.set(groupId, state);
    this.#generations.delete(groupId);
    const owned = [...state.members.values()].flatMap(({ current }) =>
      [...current.assigned, ...current.revoking].flatMap(([id, epochs]) =>
        [...epochs.keys()].map((at) => `${id}/${at}`),
      ),
    );
    if (new Set(owned).size < owned.length) this.#fail(`A partition of group ${groupId} is stored with two owners`);
    if (change.assignmentEpoch > assignmentEpoch && change.assignmentEpoch === change.epoch)
      this.#checkTargets(groupId, state);
  }

  #checkTargets(groupId: string, { header, members }: ConsumerState): void {
    const wanted = [...header.topics].flatMap(([id, { partitionCount }]) =>
      Array.from({ length: partitionCount }, (_, at) => `${id}/${at}`),
    );
    const given = [...members.values()].flatMap(({ target }) =>
      [...target].flatMap(([id, partitions]) => partitions.map((at) => `${id}/${at}`)),
    );
    if (given.sort().join() !== wanted.sort().join()) {
      this.#fail(`The targets of epoch ${header.epoch} of group ${groupId} do not cover each partition once`);
    }
  }
}
